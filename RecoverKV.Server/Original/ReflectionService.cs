using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Reflection;
using RecoverKV.Server.Original.Wire;
using RecoverKV.Server.Web;
using V1 = Grpc.Reflection.V1;

namespace RecoverKV.Server.Original;

/// <summary>gRPC's reflection service. Its versions v1 and v1alpha have the same messages.</summary>
internal static class ReflectionService
{
    private static readonly Lazy<ReflectionV1ServiceImpl> Service = new(() => new(WithStrings(), Health.Descriptor));

    /// <summary>Adds the methods.</summary>
    public static void AddTo(GrpcRoutes routes)
    {
        foreach (var version in (string[])["v1", "v1alpha"])
            routes.Add(
                $"grpc.reflection.{version}.ServerReflection/ServerReflectionInfo", call => call.RunAsync(ServeAsync));
    }

    private static async Task ServeAsync(RpcCall call)
    {
        await call.BeginStreamAsync();
        var streams = new Streams(call);
        await Service.Value.ServerReflectionInfo(streams, streams, context: null!);
    }

    // The original's types. Tools would write keys and values in Base64 if they were described as bytes.
    private static ServiceDescriptor WithStrings()
    {
        var file = OriginalReflection.Descriptor.ToProto();
        foreach (var field in file.MessageType.SelectMany(m => m.Field))
        {
            if (field.Type == FieldDescriptorProto.Types.Type.Bytes)
                field.Type = FieldDescriptorProto.Types.Type.String;
        }

        return FileDescriptor.BuildFromByteStrings([file.ToByteString()])[0].Services[0];
    }

    private sealed class Streams(RpcCall call)
        : IAsyncStreamReader<V1.ServerReflectionRequest>, IServerStreamWriter<V1.ServerReflectionResponse>
    {
        public V1.ServerReflectionRequest Current { get; private set; } = null!;

        public WriteOptions? WriteOptions { get; set; }

        public async Task<bool> MoveNext(CancellationToken cancellationToken) =>
            (Current = (await call.ReadAsync<V1.ServerReflectionRequest>(call.Http.RequestAborted))!) is not null;

        public Task WriteAsync(V1.ServerReflectionResponse message) => call.SendAsync(message);
    }
}
