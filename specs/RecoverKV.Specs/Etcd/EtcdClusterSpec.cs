using System.Globalization;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>etcd's API on three node processes.</summary>
[Trait(Tier.Name, Tier.Slow)]
[Collection(nameof(SharedEtcdCluster))]
public sealed class EtcdClusterSpec(SharedEtcdCluster shared)
{
    // What the STM of etcd's Go client does with the isolation ReadCommitted: it reads serializably, and its commit has
    // no condition.
    [LinuxFact]
    public async Task Increments_with_serializable_reads_at_a_follower_lose_nothing()
    {
        var cluster = shared.Cluster;
        using var etcd = new EtcdClient(cluster.Ports[(await cluster.SequencerAsync() + 1) % 3]);
        async Task<int> ReadAsync(bool serializable) =>
            (await etcd.RangeAsync(new() { Key = B("n"), Serializable = serializable })).Kvs is [var counter]
                ? int.Parse(counter.Value.Span, CultureInfo.InvariantCulture)
                : 0;

        for (var i = 0; i < 200; i++) await etcd.TxnAsync(PutOp("n", $"{await ReadAsync(serializable: true) + 1}"));

        Assert.Equal(200, await ReadAsync(serializable: false));
    }

    [LinuxFact]
    public async Task Clients_of_another_node_see_no_error_and_no_repetition_when_the_sequencer_is_killed()
    {
        await using var cluster = await EtcdCluster.StartAsync();
        var sequencer = await cluster.SequencerAsync();
        using var etcd = new EtcdClient(cluster.Ports[(sequencer + 1) % 3]);
        using var watch = etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = B("k") } });

        var (puts, stopAt) = (0, int.MaxValue);
        var writers = Task.WhenAll(Enumerable.Range(0, 16).Select(async _ =>
        {
            while (Volatile.Read(ref puts) < Volatile.Read(ref stopAt))
            {
                var revision = await etcd.PutAsync("k");
                Interlocked.Increment(ref puts);
                Assert.True((await etcd.RangeAsync(new() { Key = B("k") })).Kvs[0].ModRevision >= revision);
            }
        }));
        List<long> versions = [.. (await watch.NextAsync()).Events.Select(e => e.Kv.Version)];
        await cluster.KillAsync(sequencer);
        Volatile.Write(ref stopAt, Volatile.Read(ref puts) + 500);
        await writers;

        Assert.Equal(puts, (await etcd.RangeAsync(new() { Key = B("k") })).Kvs[0].Version);
        while (versions.Count < puts) versions.AddRange((await watch.NextAsync()).Events.Select(e => e.Kv.Version));
        Assert.Equal(Enumerable.Range(1, puts).Select(version => (long)version), versions);
    }
}
