using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Server.Original;
using RecoverKV.Server.Original.Wire;
using RecoverKV.Specs.Host.Original;
using static RecoverKV.Specs.Fronts.NodeWithUsers;

namespace RecoverKV.Specs.Fronts;

/// <summary>R16: the original's gRPC endpoint acts as the user in <c>recoverkv.grpc.user</c>.</summary>
[Collection(nameof(NodeWithUsers))]
public sealed class OriginalAccessSpec(NodeWithUsers node)
{
    private const string Server = "localhost:50051";

    /// <summary>Each call, and whether it needs more than a user that exists. No call is open to everybody.</summary>
    private static readonly (string Method, Func<OriginalClient, Task<Answer>> Call, bool NeedsPermission)[] Rules =
    [
        ("initLBState", client => client.InitAsync(Server), false),
        ("getValue", client => client.GetAsync(Private), true),
        ("setValue", client => client.SetAsync(Private, "changed"), true),
        ("stopServer", client => client.StopAsync(Server, cleanType: 1), true),
        ("partitionServer", client => client.PartitionAsync(Server, ""), true),
        ("freeLBState", client => client.FreeAsync(), false),
    ];

    private readonly int _port = Ports.Next();

    [Fact]
    public void Every_call_has_a_rule() => Assert.Equal(
        OriginalReflection.Descriptor.Services.SelectMany(service => service.Methods).Select(m => m.Name).Order(),
        Rules.Select(rule => rule.Method).Order());

    [Fact]
    public async Task Without_the_setting_every_call_is_refused_with_its_name()
    {
        await using var endpoint = await StartAsync("");
        using var client = new OriginalClient(_port);
        foreach (var (method, call, _) in Rules)
            Assert.Equal(Answer.Error(method == "setValue" ? -2 : -1, StatusCode.Unauthenticated), await call(client));

        var plain = new RecoverKV.Server.Original.Wire.RecoverKV.RecoverKVClient(client.Channel);
        var refusal = await Assert.ThrowsAsync<RpcException>(
            async () => await plain.freeLBStateAsync(new StateRequest { ClientID = client.Id }));
        Assert.Contains("recoverkv.grpc.user is not set", refusal.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_user_without_permissions_is_refused_whatever_needs_one()
    {
        await using var endpoint = await StartAsync(Nobody);
        using var client = new OriginalClient(_port, Nobody);
        foreach (var (method, call, needsPermission) in Rules)
        {
            var expected = needsPermission ? StatusCode.PermissionDenied : StatusCode.OK;
            Assert.Equal((method, expected), (method, (await call(client)).Status));
        }
    }

    [Fact]
    public async Task A_user_has_its_permissions_until_it_is_deleted()
    {
        await AddUserAsync(node.Root, "legacy", KeyRange.Prefix("legacy/"));
        await using var endpoint = await StartAsync("legacy");
        using var client = new OriginalClient(_port, "legacy");
        Assert.Equal(Answer.Ok(0), await client.InitAsync(Server));
        Assert.Equal(Answer.Ok(1, "v"), await client.SetAsync("legacy/k", "v"));
        Assert.Equal(Answer.Ok(0, "v"), await client.GetAsync("legacy/k"));

        await node.Root.DeleteUserAsync("legacy");

        Assert.Equal(Answer.Error(-1, StatusCode.PermissionDenied), await client.GetAsync("legacy/k"));
    }

    private Task<IAsyncDisposable> StartAsync(string user) => NodeEndpoint.StartAsync(
        node.Own($$"""
            grpc { enabled = on, tls = off, port = {{_port}}, servers = ["root@{{Server}}"], user = "{{user}}" }
            """),
        _ => { });
}
