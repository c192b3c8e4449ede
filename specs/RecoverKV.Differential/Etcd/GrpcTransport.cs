using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Grpc.Net.Client;
using RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Differential.Etcd;

/// <summary>etcd's gRPC services. The messages are encoded by RecoverKV's schema, so calling a real etcd also checks
/// the field numbers of that schema.</summary>
internal sealed class GrpcTransport(HttpMessageHandler connections) : IEtcdTransport
{
    private static readonly JsonFormatter Formatter =
        new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    private static readonly Method<JsonObject, JsonObject> Watch = Describe("Watch", "Watch");

    private static readonly Dictionary<string, Method<JsonObject, JsonObject>> Methods = new()
    {
        ["kv/put"] = Describe("KV", "Put"),
        ["kv/deleterange"] = Describe("KV", "DeleteRange"),
        ["kv/range"] = Describe("KV", "Range"),
        ["kv/txn"] = Describe("KV", "Txn"),
        ["kv/compaction"] = Describe("KV", "Compact"),
        ["lease/grant"] = Describe("Lease", "LeaseGrant"),
        ["lease/revoke"] = Describe("Lease", "LeaseRevoke"),
        ["lease/timetolive"] = Describe("Lease", "LeaseTimeToLive"),
        ["lease/leases"] = Describe("Lease", "LeaseLeases"),
        ["auth/enable"] = Describe("Auth", "AuthEnable"),
        ["auth/disable"] = Describe("Auth", "AuthDisable"),
        ["auth/authenticate"] = Describe("Auth", "Authenticate"),
        ["auth/user/add"] = Describe("Auth", "UserAdd"),
        ["auth/user/get"] = Describe("Auth", "UserGet"),
        ["auth/user/list"] = Describe("Auth", "UserList"),
        ["auth/user/delete"] = Describe("Auth", "UserDelete"),
        ["auth/user/changepw"] = Describe("Auth", "UserChangePassword"),
        ["auth/user/grant"] = Describe("Auth", "UserGrantRole"),
        ["auth/user/revoke"] = Describe("Auth", "UserRevokeRole"),
        ["auth/role/add"] = Describe("Auth", "RoleAdd"),
        ["auth/role/get"] = Describe("Auth", "RoleGet"),
        ["auth/role/list"] = Describe("Auth", "RoleList"),
        ["auth/role/delete"] = Describe("Auth", "RoleDelete"),
        ["auth/role/grant"] = Describe("Auth", "RoleGrantPermission"),
        ["auth/role/revoke"] = Describe("Auth", "RoleRevokePermission"),
    };

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(
        "http://localhost",
        new()
        {
            HttpHandler = connections,
            DisposeHttpClient = true,
            ThrowOperationCanceledOnCancellation = true,
            // As in etcd's own client: one response to a watch of past revisions can exceed the default of 4 MiB.
            MaxReceiveMessageSize = null,
        });

    public async Task<JsonObject> CallAsync(string path, JsonObject request, string? token)
    {
        try
        {
            var options = new CallOptions(Headers(token), deadline: DateTime.UtcNow.AddMinutes(1));
            return await _channel.CreateCallInvoker().AsyncUnaryCall(Methods[path], null, options, request);
        }
        catch (RpcException e)
        {
            return new JsonObject { ["error"] = e.Status.Detail, ["code"] = (int)e.StatusCode };
        }
    }

    public async IAsyncEnumerable<JsonObject> WatchAsync(
        JsonObject request, string? token, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var call = _channel.CreateCallInvoker()
            .AsyncDuplexStreamingCall(Watch, null, new CallOptions(Headers(token), cancellationToken: cancellation));
        await call.RequestStream.WriteAsync(request, cancellation);
        while (await call.ResponseStream.MoveNext(cancellation)) yield return call.ResponseStream.Current;
    }

    public void Dispose() => _channel.Dispose();

    private static Metadata? Headers(string? token) => token is null ? null : new() { { "token", token } };

    private static Method<JsonObject, JsonObject> Describe(string service, string name)
    {
        var schema = service == "Auth" ? AuthReflection.Descriptor : RpcReflection.Descriptor;
        var method = schema.FindTypeByName<ServiceDescriptor>(service).FindMethodByName(name);
        var (requests, responses) = (method.InputType.Parser, method.OutputType.Parser);
        return new(
            method.IsServerStreaming ? MethodType.DuplexStreaming : MethodType.Unary, $"etcdserverpb.{service}", name,
            new Marshaller<JsonObject>(
                json => requests.ParseJson(json.ToJsonString()).ToByteArray(), _ => throw new NotSupportedException()),
            new Marshaller<JsonObject>(
                _ => throw new NotSupportedException(),
                bytes => JsonNode.Parse(Formatter.Format(responses.ParseFrom(bytes)))!.AsObject()));
    }
}
