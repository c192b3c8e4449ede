using Grpc.Core;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

[Trait(Tier.Name, Tier.Slow)]
[Collection(nameof(SharedEtcdCluster))]
public sealed class MoveLeaderSpec(SharedEtcdCluster shared)
{
    [LinuxFact]
    public async Task A_watch_at_a_node_without_other_calls_carries_the_new_term()
    {
        var cluster = shared.Cluster;
        await cluster.WaitUntilReadyAsync();
        var sequencer = await cluster.SequencerAsync();
        using var writer = new EtcdClient(cluster.Ports[sequencer]);
        using var watcher = new EtcdClient(cluster.Ports[(sequencer + 1) % 3]);
        using var watch = watcher.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        var created = await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = B("term") } });

        await writer.CallAsync<MoveLeaderResponse>(
            "etcdserverpb.Maintenance/MoveLeader", new MoveLeaderRequest { TargetID = created.Header.MemberId });
        await writer.PutAsync("term");

        Assert.True((await watch.NextAsync()).Header.RaftTerm > created.Header.RaftTerm);
    }

    [LinuxFact]
    public async Task The_sequencer_moves_to_the_named_node_and_no_call_fails()
    {
        var cluster = shared.Cluster;
        await cluster.WaitUntilReadyAsync();
        var clients = cluster.Ports.Select(port => new EtcdClient(port)).ToArray();
        Task MoveAsync(int at, string to) => clients[at].CallAsync<MoveLeaderResponse>(
            "etcdserverpb.Maintenance/MoveLeader", new MoveLeaderRequest { TargetID = Backend.MemberId(to) });
        async Task<string> ErrorAsync(int at, string to) =>
            (await Assert.ThrowsAsync<RpcException>(() => MoveAsync(at, to))).Status.Detail;

        using var stop = new CancellationTokenSource();
        var writers = Task.WhenAll(clients.Select(async etcd =>
        {
            var puts = 0;
            for (; !stop.IsCancellationRequested; puts++)
            {
                var revision = await etcd.PutAsync("k");
                Assert.True((await etcd.RangeAsync(new() { Key = B("k") })).Kvs[0].ModRevision >= revision);
            }

            return puts;
        }));
        var sequencer = await cluster.SequencerAsync();
        Assert.Equal("etcdserver: not leader", await ErrorAsync((sequencer + 1) % 3, "node1"));
        Assert.Equal("etcdserver: bad leader transferee", await ErrorAsync(sequencer, "node9"));
        foreach (var step in new[] { 1, 2, 0, 2, 2 })
        {
            // Only an in-sync node can take over, and the previous sequencer has to be admitted again first.
            if (step != 0) Assert.Equal(sequencer, await cluster.SequencerAsync());
            var next = (sequencer + step) % 3;
            await MoveAsync(sequencer, $"node{next + 1}");
            Assert.Equal(Backend.MemberId($"node{next + 1}"), (await clients[next].StatusAsync()).Leader);
            sequencer = next;
        }

        await stop.CancelAsync();
        Assert.Equal((await writers).Sum(), (await clients[0].RangeAsync(new() { Key = B("k") })).Kvs[0].Version);
        foreach (var client in clients) client.Dispose();
    }
}
