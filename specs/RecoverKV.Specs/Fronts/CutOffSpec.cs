using Grpc.Core;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Etcd;
using static RecoverKV.Specs.Etcd.EtcdClient;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Specs.Fronts;

/// <summary>A node that has lost its cluster releases its clients, and one that is starting makes them wait.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class CutOffSpec
{
    private const string Watch = "etcdserverpb.Watch/Watch", KeepAlive = "etcdserverpb.Lease/LeaseKeepAlive";

    [Fact]
    public async Task A_node_without_its_peers_ends_every_stream_and_serves_again_when_they_return()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(3);
        var sequencer = await cluster.WaitUntilReadyAsync();
        var node = cluster.Nodes.First(other => other != sequencer);
        using var etcd = new EtcdClient(new Uri(node.Server.EtcdUrl!).Port);
        var led = etcd.With("true", "hasleader");
        var renewal = new Api.LeaseKeepAliveRequest { ID = await etcd.GrantAsync(600) };
        using var idleRenewals = led.Stream<Api.LeaseKeepAliveResponse>(KeepAlive);
        using var renewals = etcd.Stream<Api.LeaseKeepAliveResponse>(KeepAlive);
        using var watch = led.Stream<Api.WatchResponse>(Watch);
        await Task.WhenAll(idleRenewals.AskAsync(renewal), renewals.AskAsync(renewal));
        await watch.AskAsync(new Api.WatchRequest { CreateRequest = new() { Key = B("k") } });
        Task LockAsync(long lease) => etcd.CallAsync<Api.LockResponse>(
            "v3lockpb.Lock/Lock", new Api.LockRequest { Name = B("l"), Lease = lease });
        await LockAsync(renewal.ID);
        var waiter = LockAsync(await etcd.GrantAsync(600));
        await Poll.UntilAsync(
            () => etcd.RangeAsync(new() { Key = B("l/"), RangeEnd = EndOf("l/") }), range => range.Count == 2);

        var others = cluster.Nodes.Where(other => other != node).ToList();
        await Task.WhenAll(others.Select(other => other.KillAsync()));

        Assert.Equal(EtcdErrors.NoLeader.Status, await EndAsync(idleRenewals.NextAsync));
        Assert.Equal(EtcdErrors.NoLeader.Status, await EndAsync(() => renewals.AskAsync(renewal)));
        Assert.Equal(EtcdErrors.NoLeader.Status, await EndAsync(() => led.PutAsync("k")));
        Assert.Contains("use another one", (await EndAsync(watch.NextAsync)).Detail, StringComparison.Ordinal);
        Assert.Equal(EtcdErrors.NoLeader.Status, await EndAsync(() => waiter));

        await Task.WhenAll(others.Select(other => other.StartAsync()));
        await cluster.WaitUntilReadyAsync();
        await etcd.PutAsync("k");
        await led.PutAsync("k");
    }

    [Fact]
    public async Task A_restarted_node_makes_calls_wait_until_it_has_its_writes_again()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        var node = cluster.Nodes[0];
        var port = new Uri(node.Server.EtcdUrl!).Port;
        long revision;
        using (var before = new EtcdClient(port)) revision = await before.PutAsync("k");

        await node.KillAsync();
        await node.StartAsync();

        using var etcd = new EtcdClient(port);
        var led = etcd.With("true", "hasleader");
        using var watch = led.Stream<Api.WatchResponse>(Watch);
        var read = led.RangeAsync(new() { Key = B("k"), Serializable = true });
        var created = watch.AskAsync(new Api.WatchRequest { CreateRequest = new() { Key = B("k") } });
        Assert.Equal(revision, (await read).Kvs.Single().ModRevision);
        Assert.False((await created).Canceled);
        Assert.Equal(await led.PutAsync("k"), (await watch.NextAsync()).Events.Single().Kv.ModRevision);
    }

    [Fact]
    public async Task A_follower_that_stops_gracefully_never_reads_behind_its_own_responses()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(3);
        var sequencer = await cluster.WaitUntilReadyAsync();
        var node = cluster.Nodes.First(other => other != sequencer);
        using var etcd = new EtcdClient(new Uri(node.Server.EtcdUrl!).Port);
        await etcd.PutAsync("k");

        var stopping = node.StopAsync();
        await EndAsync(async () =>
        {
            while (true)
            {
                var revision = await etcd.PutAsync("k");
                var read = await etcd.RangeAsync(new() { Key = B("k"), Serializable = true });
                Assert.Equal(revision, read.Kvs[0].ModRevision);
            }
        });
        await stopping;
    }

    private static async Task<Status> EndAsync(Func<Task> call) =>
        (await Assert.ThrowsAsync<RpcException>(call)).Status;
}
