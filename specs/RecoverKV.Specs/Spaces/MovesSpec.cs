using System.Net;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;

namespace RecoverKV.Specs.Spaces;

/// <summary>Replicas move between nodes, and any node serves any space.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class MovesSpec
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task No_call_fails_while_the_sequencer_moves_and_revisions_leases_and_watches_continue(int replicas)
    {
        await using var pool = await TestPool.StartAsync(1, spares: replicas);
        var port = Ports.Next(10);
        await pool.CreateAsync("a", replicas, port);
        var from = (await pool.NodesOfAsync("a"))[0];
        var client = await pool.ConnectAsync("a", from);
        using var etcd = new EtcdClient(port + pool.Nodes.IndexOf(pool[from]));
        var lease = await client.GrantLeaseAsync(TimeSpan.FromSeconds(5));
        var last = (await client.PutAsync("leased", "v", new PutOptions { Lease = lease.Id })).Revision;
        using var limit = new CancellationTokenSource(Poll.Limit);
        var watched = client.WatchAsync(KeyRange.All, new WatchOptions { FromRevision = last + 1 }, limit.Token)
            .Where(change => change.Kind == WatchEventKind.Put).TakeWhile(change => change.Item.Key != "end")
            .CountAsync().AsTask();

        await pool.Admin.MoveSpaceAsync("a", from);
        for (var moved = pool.UntilEmptyAsync(from); !moved.IsCompleted; await Task.Delay(5))
        {
            Assert.Equal(++last, (await client.PutAsync("native", "v")).Revision);
            Assert.Equal(++last, await etcd.PutAsync("etcd"));
            Assert.Equal(
                last,
                (await etcd.RangeAsync(new() { Key = EtcdClient.B("etcd"), Serializable = true })).Header.Revision);
            Assert.Equal(
                last, (await etcd.RangeAsync(new RangeRequest { Key = EtcdClient.B("etcd") })).Kvs[0].ModRevision);
        }

        await etcd.PutAsync("end");
        Assert.Equal(last - 2, await watched);
        Assert.DoesNotContain(from, await pool.NodesOfAsync("a"));
        Assert.Equal("v", (await (await pool.ConnectAsync("a", from)).GetAsync("leased")).Text);
    }

    [Fact]
    public async Task Callers_that_wait_for_a_lock_keep_their_order_through_a_move()
    {
        await using var pool = await TestPool.StartAsync(2);
        var port = Ports.Next(10);
        var client = await pool.CreateAsync("a", 1, port);
        var from = (await pool.NodesOfAsync("a"))[0];
        using EtcdClient first = new(port), second = new(port + 1);
        List<Task<LockResponse>> calls = [];
        foreach (var etcd in new[] { first, first, second })
        {
            var request = new LockRequest { Name = EtcdClient.B("l"), Lease = await etcd.GrantAsync(600) };
            calls.Add(etcd.CallAsync<LockResponse>("v3lockpb.Lock/Lock", request));
            await Poll.UntilAsync(() => client.RangeAsync(KeyRange.All), found => found.Items.Count == calls.Count);
        }

        await pool.Admin.MoveSpaceAsync("a", from);
        await pool.UntilEmptyAsync(from);

        for (var i = 0; i < calls.Count; i++)
        {
            var held = await calls[i];
            Assert.DoesNotContain(calls[(i + 1)..], call => call.IsCompleted);
            await first.CallAsync<UnlockResponse>("v3lockpb.Lock/Unlock", new UnlockRequest { Key = held.Key });
        }
    }

    [Fact]
    public async Task A_node_without_a_replica_forwards_by_port_and_by_host_name()
    {
        await using var pool = await TestPool.StartAsync(2);
        var port = Ports.Next(10);
        var client = await pool.CreateAsync("a", 1, port);
        var other = 1 - pool.Nodes.IndexOf(pool[(await pool.NodesOfAsync("a"))[0]]);
        using var etcd = new EtcdClient(port + other);
        using var watch = etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = EtcdClient.B("k") } });

        await etcd.PutAsync("k", new string('v', 1_000_000));

        Assert.Equal(1_000_000, (await watch.NextAsync()).Events[0].Kv.Value.Length);
        var error = await Assert.ThrowsAsync<RpcException>(
            () => etcd.RangeAsync(new RangeRequest { Key = EtcdClient.B("k"), Revision = 99 }));
        Assert.Equal(StatusCode.OutOfRange, error.StatusCode);
        var members =
            await etcd.CallAsync<MemberListResponse>("etcdserverpb.Cluster/MemberList", new MemberListRequest());
        Assert.Equal([$"http://127.0.0.1:{port + 1 - other}"], members.Members.SelectMany(member => member.ClientURLs));

        using var shared = new EtcdClient(pool.Nodes[other].Settings.Etcd.Port);
        foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            (shared.Http.DefaultRequestHeaders.Host, var revision) = ("A.kv.test:2379", await etcd.PutAsync("x"));
            Assert.Contains($"\"{revision + 1}\"", await PutAsync(version));
            shared.Http.DefaultRequestHeaders.Host = "missing.kv.test";
            Assert.Contains("no key space missing", await PutAsync(version));
        }

        Assert.Equal(("h", null), ((await client.GetAsync("h")).Text, (await pool.Admin.GetAsync("h")).Text));

        async Task<string> PutAsync(Version version)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/kv/put")
            {
                Content = new StringContent("""{"key": "aA==", "value": "aA=="}"""),
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            using var response = await shared.Http.SendAsync(request);
            return await response.Content.ReadAsStringAsync();
        }
    }

    [Fact]
    public async Task Rebalance_uses_a_new_node_and_drain_empties_one_after_showing_the_plan()
    {
        await using var pool = await TestPool.StartAsync(1);
        RecoverKvClient[] clients = [await pool.CreateAsync("a"), await pool.CreateAsync("b")];
        foreach (var client in clients) await client.PutAsync("k", "v");
        await pool.AddSpareAsync();

        var plan = await pool.RunAsync("pool rebalance");
        Assert.Equal("a: node1 -> node2\n", plan.Output);
        Assert.Equal(["node1"], await pool.NodesOfAsync("a"));
        Assert.Equal(plan.Output, (await pool.RunAsync("pool rebalance --yes")).Output);
        Assert.Equal("b: node1 -> node2\n", (await pool.RunAsync("pool drain node1 --yes")).Output);

        await pool.UntilEmptyAsync("node1");
        foreach (var client in clients) Assert.Equal("v", (await client.GetAsync("k")).Text);
        Assert.Equal(3, (await pool.RunAsync("space set a --replicas 2")).Code);
        await pool.Admin.UndrainNodeAsync("node1");
        await pool.Admin.UpdateSpaceAsync("a", new SpaceOptions { Replicas = 2 });
        Assert.Equal(2, (await pool.NodesOfAsync("a")).Length);
    }

    [Fact]
    public async Task The_replica_of_a_dead_node_is_rebuilt_elsewhere_and_deleted_when_the_node_returns()
    {
        await using var pool = await TestPool.StartAsync(1, spares: 3, "auto-replace-after = 2s");
        var client = await pool.CreateAsync("a");
        await client.PutAsync("k", "v");
        var dead = pool[(await pool.NodesOfAsync("a")).First(node => node != "node1")];

        await dead.KillAsync();

        Assert.Equal(pool.Nodes.Except([dead]).Select(node => node.Name), (await pool.NodesOfAsync("a")).Order());
        await dead.StartAsync();
        await pool.UntilEmptyAsync(dead.Name);
        Assert.Equal("v", (await client.GetAsync("k")).Text);
    }
}
