using Grpc.Core;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Specs.Etcd;

namespace RecoverKV.Specs.Spaces;

/// <summary>Clients at a node that has no running replica of their space.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class RedirectSpec
{
    [Fact]
    public async Task A_client_that_a_starting_replica_has_redirected_reaches_that_replica_later()
    {
        await using var pool = await TestPool.StartAsync(3);
        await pool.CreateAsync("a");
        var node = pool[(await pool.NodesOfAsync("a"))[1]];
        var (host, runner) = (node.Server.Spaces.Host, node.Server.Spaces.Host.Runners.Single());
        // The replica stops, and waits for its turn to start.
        await Task.WhenAll(host.Starts.WaitAsync(), host.Starts.WaitAsync());
        await runner.Replica!.Node.System.Terminate();
        await Poll.UntilAsync(() => Task.FromResult(runner.Replica), replica => replica is null);
        var client = await pool.ConnectAsync("a", node.Name);

        host.Starts.Release(2);
        runner.Wakeup.Signal();
        await Poll.UntilAsync(
            async () =>
            {
                var sequencer = (await pool.NodesOfAsync("a"))[0];
                await host.CallAsync(sequencer, new NodeCall.HandOver(runner.Record.Id, node.Name), default);
                return sequencer;
            },
            sequencer => sequencer == node.Name);

        Assert.Equal(2, (await client.PutAsync("k", "v")).Revision);
    }

    [Fact]
    public async Task A_spare_leads_clients_to_the_default_space_with_their_own_rights()
    {
        await using var pool = await TestPool.StartAsync(1, spares: 1, "http { enabled = on, console = read-only }");
        await pool.CreateAsync("a");
        using var etcd = new EtcdClient(pool["node2"].Settings.Etcd.Port);

        var revision = await etcd.PutAsync("k", "etcd");
        var client = await pool.ConnectAsync(null, "node2");

        Assert.Equal("etcd", (await pool.Admin.GetAsync("k")).Text);
        Assert.Equal(revision + 1, (await client.PutAsync("k", "native")).Revision);
        Assert.Single(await client.ListSpacesAsync());
        var console = pool["node2"].Settings.Http.Port;
        Assert.Contains("\"k\"", await SpaceOperationsSpec.CallAsync(console, "default", "keys"));
        await pool.Admin.AddUserAsync("root", "password of root");
        await pool.Admin.GrantRoleAsync("root", "root");
        Assert.Equal(0, (await pool.RunAsync("auth enable --leave-spaces-open")).Code);
        var refusal = await Assert.ThrowsAsync<RpcException>(() => etcd.PutAsync("k"));
        Assert.Contains("user name is empty", refusal.Message);
        await SpaceOperationsSpec.CallAsync(console, "default", "keys", System.Net.HttpStatusCode.Unauthorized);
    }
}
