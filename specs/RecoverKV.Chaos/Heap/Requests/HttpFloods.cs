using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using RecoverKV.Actors.Configuration;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Server.Store;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Chaos.Heap.Requests;

/// <summary>The methods of etcd's API in gRPC and JSON, of the original's gRPC service, and of the HTTP port.</summary>
internal static class HttpFloods
{
    private const string Grpc = "application/grpc", Json = "application/json";

    // A slow reader sends more on a stream than the node's flow control admits.
    private const int SlowMessages = 40 * FloodPlan.Messages;

    public static IEnumerable<FloodedMethod> Methods()
    {
        FileDescriptor[] files =
        [
            Api.RpcReflection.Descriptor, Api.AuthReflection.Descriptor, Api.LockReflection.Descriptor,
            Api.ElectionReflection.Descriptor,
        ];
        var schema = files.SelectMany(file => file.Services).SelectMany(it => it.Methods).ToDictionary(NameOf);
        var settings = NodeSettings.FromText("""recoverkv { node = n, data = unused, members = ["n@127.0.0.1:1"] }""");
        foreach (var served in new EtcdApi(new NodeStore(settings), null, default).Methods)
        {
            var method = schema.GetValueOrDefault(served.Name) ?? throw new ChaosException($"{served.Name} is unknown");
            yield return OfGrpc("etcd", ports => ports.Etcd, method);
            if (served.Paths is not [var path, ..]) continue;
            yield return new($"json {path}", (flood, connection) => CallAsync(
                flood, connection, $"{flood.Ports.Etcd}/v3/{path}", Json,
                caller => BodyOf(flood, method, caller, connection, request => Encoding.UTF8.GetBytes($"{request}"))));
        }

        ServiceDescriptor[] original =
        [
            Server.Original.Wire.OriginalReflection.Descriptor.Services[0], global::Grpc.Health.V1.Health.Descriptor,
            global::Grpc.Reflection.V1.ServerReflection.Descriptor,
        ];
        foreach (var method in original.SelectMany(service => service.Methods))
            yield return OfGrpc("original", ports => ports.Original, method);
        foreach (var operation in Enum.GetValues<ConsoleOperation>()) yield return OfConsole(operation);
        foreach (var path in (string[])["metrics", "status"])
            yield return new($"http {path}", (flood, at) => CallAsync(flood, at, $"{flood.Ports.Http}/{path}", null));
        yield return new("json health", (flood, at) => CallAsync(flood, at, $"{flood.Ports.Etcd}/health", null));
    }

    public static byte[] Frame(IMessage message)
    {
        var frame = new byte[5 + message.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - 5);
        message.WriteTo(frame.AsSpan(5));
        return frame;
    }

    private static string NameOf(MethodDescriptor method) => $"{method.Service.FullName}/{method.Name}";

    private static FloodedMethod OfGrpc(string front, Func<FloodPorts, int> port, MethodDescriptor method) => new(
        $"{front} {method.Service.Name}/{method.Name}", (flood, connection) => CallAsync(
            flood, connection, $"{port(flood.Ports)}/{NameOf(method)}", Grpc,
            caller => BodyOf(flood, method, caller, connection, Frame)));

    private static FloodedMethod OfConsole(ConsoleOperation operation)
    {
        Func<long, int, object> request = operation switch
        {
            ConsoleOperation.Cluster or ConsoleOperation.Session or ConsoleOperation.Leases or ConsoleOperation.Users
                or ConsoleOperation.Roles or ConsoleOperation.Spaces => (_, _) => new { },
            ConsoleOperation.Login => (_, _) => new { name = "name1", password = "name1" },
            ConsoleOperation.Keys or ConsoleOperation.Watch or ConsoleOperation.History =>
                (_, _) => new { prefix = FloodData.Prefix },
            ConsoleOperation.Get => (_, _) => new { key = FloodData.Large },
            ConsoleOperation.Put =>
                (_, size) => new { key = FloodData.KeyOf(size), value = FloodData.ValueOf(size), modRevision = 0 },
            ConsoleOperation.Delete => (_, _) => new { key = "absent", modRevision = 1 },
            ConsoleOperation.Changes => (revision, _) => new { revision },
            ConsoleOperation.Compare =>
                (revision, _) => new { key = FloodData.Changing, from = revision, to = revision },
            ConsoleOperation.Revert => (revision, _) =>
                new { revision, isUndo = false, seen = revision, isPreview = true, prefix = FloodData.Prefix },
            _ => throw new ChaosException($"the heap check has no request for the console's {operation}"),
        };
        var name = JsonNamingPolicy.CamelCase.ConvertName($"{operation}");
        return new($"console {name}", (flood, connection) => CallAsync(
            flood, connection, $"{flood.Ports.Http}{ConsoleRoutes.Api}{name}", Json,
            caller => flood.Shared(
                caller % 3, () => JsonSerializer.SerializeToUtf8Bytes(request(flood.Revision, caller % 3)))));
    }

    private static byte[] BodyOf(
        Flood flood, MethodDescriptor method, int caller, int connection, Func<IMessage, byte[]> encode)
    {
        if (method.IsClientStreaming)
            return Flood.IsSlow(connection) ? flood.Shared(0, () => Many(SlowMessages)) : Many(FloodPlan.Messages);
        var request = ProtoRequests.Of(method.InputType, flood, caller, 0);
        return request.CalculateSize() is > 10_000 and var size
            ? flood.Shared(size, () => encode(request))
            : encode(request);

        byte[] Many(int count) => [.. Enumerable.Range(0, count)
            .SelectMany(i => encode(ProtoRequests.Of(method.InputType, flood, caller, i)))];
    }

    // HTTP/1 has a connection for each concurrent call. Without a type, the request is a GET.
    private static async Task CallAsync(
        Flood flood, int connection, string target, string? type, Func<int, byte[]>? bodyOf = null)
    {
        using var client = new HttpMessageInvoker(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = async (context, end) => await SocketFloods.ConnectAsync(context.DnsEndPoint.Port, end),
        });
        await Task.WhenAll(Enumerable.Range(connection * flood.Plan.Streams, flood.Plan.Streams).Select(async caller =>
        {
            var body = bodyOf?.Invoke(caller);
            while (true)
            {
                var outcome = await OutcomeAsync(body);
                flood.Count(outcome);
                if (outcome is not ("gRPC 0" or "HTTP 200")) await Task.Delay(Flood.Pause, flood.End);
            }
        }));

        async Task<string> OutcomeAsync(byte[]? body)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{target}");
            if (body is not null)
            {
                request.Method = HttpMethod.Post;
                request.Content = new ByteArrayContent(body) { Headers = { ContentType = new(type!) } };
            }

            request.Version = type == Grpc ? HttpVersion.Version20 : HttpVersion.Version11;
            request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
            try
            {
                using var response = await client.SendAsync(request, flood.End);
                if (Flood.IsSlow(connection)) await Task.Delay(Timeout.Infinite, flood.End);
                await response.Content.CopyToAsync(Stream.Null, flood.End);
                var status = response.Headers.Concat(response.TrailingHeaders)
                    .FirstOrDefault(it => it.Key == "grpc-status");
                return status.Value is { } code ? $"gRPC {code.First()}" : $"HTTP {(int)response.StatusCode}";
            }
            catch (Exception e) when (e is HttpRequestException or IOException or SocketException)
            {
                return SocketFloods.Closed;
            }
        }
    }
}
