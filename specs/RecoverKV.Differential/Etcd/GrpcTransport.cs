using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;

namespace RecoverKV.Differential.Etcd;

/// <summary>etcd's gRPC services. The messages are encoded by RecoverKV's schema, so calling a real etcd also checks
/// the field numbers of that schema.</summary>
internal sealed class GrpcTransport(HttpMessageHandler connections) : IEtcdTransport
{
    private static readonly JsonFormatter Formatter =
        new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    private static readonly Method<JsonObject, JsonObject> Watch =
        Describe("Watch", "Watch", type: MethodType.DuplexStreaming);

    private static readonly Dictionary<string, Method<JsonObject, JsonObject>> Methods = new()
    {
        ["kv/put"] = Describe("KV", "Put"),
        ["kv/deleterange"] = Describe("KV", "DeleteRange"),
        ["kv/range"] = Describe("KV", "Range"),
        ["kv/txn"] = Describe("KV", "Txn"),
        ["kv/compaction"] = Describe("KV", "Compact", messages: "Compaction"),
        ["lease/grant"] = Describe("Lease", "LeaseGrant"),
        ["lease/revoke"] = Describe("Lease", "LeaseRevoke"),
        ["lease/timetolive"] = Describe("Lease", "LeaseTimeToLive"),
        ["lease/leases"] = Describe("Lease", "LeaseLeases"),
    };

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(
        "http://localhost",
        new() { HttpHandler = connections, DisposeHttpClient = true, ThrowOperationCanceledOnCancellation = true });

    public async Task<JsonObject> CallAsync(string path, JsonObject request)
    {
        try
        {
            var options = new CallOptions(deadline: DateTime.UtcNow.AddMinutes(1));
            return await _channel.CreateCallInvoker().AsyncUnaryCall(Methods[path], null, options, request);
        }
        catch (RpcException e)
        {
            return new JsonObject { ["error"] = e.Status.Detail, ["code"] = (int)e.StatusCode };
        }
    }

    public async IAsyncEnumerable<JsonObject> WatchAsync(
        JsonObject request, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var call = _channel.CreateCallInvoker()
            .AsyncDuplexStreamingCall(Watch, null, new CallOptions(cancellationToken: cancellation));
        await call.RequestStream.WriteAsync(request, cancellation);
        while (await call.ResponseStream.MoveNext(cancellation)) yield return call.ResponseStream.Current;
    }

    public void Dispose() => _channel.Dispose();

    private static Method<JsonObject, JsonObject> Describe(
        string service, string name, string? messages = null, MethodType type = MethodType.Unary)
    {
        MessageParser ParserOf(string kind) => Host.Etcd.Api.RpcReflection.Descriptor
            .FindTypeByName<MessageDescriptor>((messages ?? name) + kind).Parser;
        var (requests, responses) = (ParserOf("Request"), ParserOf("Response"));
        return new(
            type, $"etcdserverpb.{service}", name,
            new Marshaller<JsonObject>(
                json => requests.ParseJson(json.ToJsonString()).ToByteArray(), _ => throw new NotSupportedException()),
            new Marshaller<JsonObject>(
                _ => throw new NotSupportedException(),
                bytes => JsonNode.Parse(Formatter.Format(responses.ParseFrom(bytes)))!.AsObject()));
    }
}
