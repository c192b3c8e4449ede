using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd.Auth;

/// <summary>Every method in the schema of etcd's API has an access rule, and a node enforces it.</summary>
public sealed class EtcdAccessRulesSpec(SecuredEtcdNode secured) : IClassFixture<SecuredEtcdNode>
{
    private const string NoUser = "etcdserver: user name is empty";
    private const string BadToken = "etcdserver: invalid auth token";
    private const string Denied = "etcdserver: permission denied";

    private static readonly MethodDescriptor[] Schema =
    [
        .. typeof(RangeRequest).Assembly.GetTypes().Where(type => type.Namespace == typeof(RangeRequest).Namespace)
            .Select(type => type.GetProperty("Descriptor")?.GetValue(null)).OfType<FileDescriptor>()
            .SelectMany(file => file.Services).SelectMany(service => service.Methods),
    ];

    private IReadOnlyList<EtcdMethod> Served => secured.Node.Endpoint.Methods;

    [Fact]
    public void Every_method_has_a_rule_and_few_need_no_permission()
    {
        Assert.Equal(Schema.Select(NameOf).Order(), Served.Select(method => method.Name).Order());
        Assert.All(Served, method => Assert.True(System.Enum.IsDefined(method.Rule), method.Name));
        Assert.Equal(["AuthStatus", "Authenticate", "MemberList", "Status"], With(AccessRule.Open));
        Assert.Equal(["Alarm", "LeaseGrant", "LeaseLeases", "LeaseTimeToLive"], With(AccessRule.User));

        IEnumerable<string> With(AccessRule rule) => Served.Where(method => method.Rule == rule)
            .Select(method => method.Name.Split('/')[1]).Order(StringComparer.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Every_method_refuses_those_whom_its_rule_does_not_admit(bool isGrpc)
    {
        var (name, lease) = ($"guest-{isGrpc}", await secured.Root.GrantAsync(600));
        await secured.UserAsync(name);
        var guest = await secured.Node.Client.LoginAsync(name, name);
        await secured.Root.CallAsync<PutResponse>(
            "etcdserverpb.KV/Put", new PutRequest { Key = B("k"), Lease = lease });

        foreach (var descriptor in Schema)
        {
            var method = Served.Single(served => served.Name == NameOf(descriptor));
            if (!isGrpc && descriptor.Name == "RangeStream") continue;
            var request = RequestOf(descriptor.InputType, lease);
            var isOpen = method.Rule == AccessRule.Open;
            await ExpectAsync(null, isOpen ? null : NoUser);
            await ExpectAsync("made-up", isOpen ? null : BadToken);
            await ExpectAsync(guest, isOpen || method.Rule == AccessRule.User ? null : Denied);

            async Task ExpectAsync(string? token, string? error)
            {
                var found = await (isGrpc ? GrpcAsync(method, request, token) : JsonAsync(method, request, token));
                Assert.Equal((method.Name, error), (method.Name, found));
            }
        }
    }

    [Theory]
    [InlineData("/health")]
    [InlineData("/version")]
    [InlineData("/livez")]
    [InlineData("/readyz")]
    public async Task The_probes_need_no_user(string path)
    {
        using var response = await secured.Node.Client.Http.GetAsync(path);
        Assert.True(response.IsSuccessStatusCode);
    }

    private static string NameOf(MethodDescriptor method) => $"{method.Service.FullName}/{method.Name}";

    // A valid request about the key "k", its lease, or root.
    private static IMessage RequestOf(MessageDescriptor type, long lease)
    {
        var request = type.Parser.ParseFrom([]);
        foreach (var field in type.Fields.InDeclarationOrder())
        {
            object? value = (field.Name, field.FieldType) switch
            {
                ("key" or "name", FieldType.Bytes) => B("k"),
                ("name" or "password" or "user" or "role", FieldType.String) => "root",
                ("ID", FieldType.Int64) when request is not LeaseGrantRequest => lease,
                ("leader" or "create_request", FieldType.Message) => RequestOf(field.MessageType, lease),
                _ => null,
            };
            if (value is not null) field.Accessor.SetValue(request, value);
        }

        (request as TxnRequest)?.Success.Add(PutOp("k", "v"));
        return request;
    }

    private static string? ErrorIn(string? cancelReason) => cancelReason?.Split("desc = ")[^1];

    private async Task<string?> GrpcAsync(EtcdMethod method, IMessage request, string? token)
    {
        var client = token is null ? secured.Node.Client : secured.Node.Client.With(token);
        try
        {
            using var call = client.Stream<Empty>(method.Name);
            var response = await call.AskAsync(request);
            return request is WatchRequest
                ? ErrorIn(WatchResponse.Parser.ParseFrom(response.ToByteArray()).CancelReason)
                : null;
        }
        catch (RpcException e)
        {
            return e.Status.Detail;
        }
    }

    private async Task<string?> JsonAsync(EtcdMethod method, IMessage request, string? token)
    {
        using var post = new HttpRequestMessage(HttpMethod.Post, $"/v3/{method.Paths[0]}");
        post.Content = new StringContent(JsonFormatter.Default.Format(request));
        if (token is not null) post.Headers.TryAddWithoutValidation("Authorization", token);
        using var response = await secured.Node.Client.Http.SendAsync(post, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        var body = JsonNode.Parse((await lines.ReadLineAsync())!)!;
        return (string?)body["error"] ?? ErrorIn((string?)body["result"]?["cancel_reason"]);
    }
}
