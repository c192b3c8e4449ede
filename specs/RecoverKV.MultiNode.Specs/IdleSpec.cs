using Akka.Actor;
using RecoverKV.Actors.Replica;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs;

/// <summary>Nodes and clients without work slow their timers down, and still notice whatever depends on them.</summary>
public sealed class IdleSpec : MultiNodeSpec
{
    private static async Task IdleAsync(TestCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            var replica = node.System.ActorSelection(ReplicaActor.Path);
            await cluster.ExpectAsync(
                $"{node.Name} becomes idle",
                async () => (await replica.Ask<ReplicaActor.Inspection>(ReplicaActor.Inspect.Instance)).IsIdle);
        }
    }

    [Fact]
    public async Task An_idle_cluster_with_a_watch_expires_leases_and_replaces_its_sequencer()
    {
        var cluster = await StartClusterAsync(3);
        using var timeout = new CancellationTokenSource(TestCluster.Timeout);
        await using var client = await RecoverKvClient.ConnectAsync(cluster.Endpoints);
        var first = await client.PutAsync("k", "first");
        await using var events = client.WatchAsync(KeyRange.All, new WatchOptions { FromRevision = first.Revision })
            .GetAsyncEnumerator(timeout.Token);
        Assert.True(await events.MoveNextAsync());

        await IdleAsync(cluster);
        var lease = await client.GrantLeaseAsync(TimeSpan.FromSeconds(3), keepAlive: false);
        await client.PutAsync("k", "leased", new PutOptions { Lease = lease.Id });
        Assert.True(await events.MoveNextAsync());
        Assert.True(await events.MoveNextAsync());
        Assert.Equal(WatchEventKind.Delete, events.Current.Kind);
        await client.DeleteAsync("k");

        await IdleAsync(cluster);
        var sequencer = await cluster.SequencerAsync();
        await cluster.IsolateAsync(sequencer);
        // No request may wake the others: they must miss the heartbeats by themselves.
        await cluster.WaitUntilAsync(
            "another node is the sequencer",
            statuses => cluster.Nodes.Any(node => node != sequencer && statuses[node] is { IsSequencer: true }));
    }

    [Fact]
    public async Task The_renewals_of_long_read_leases_keep_no_replica_awake() =>
        await IdleAsync(await StartClusterAsync(3, "recoverkv { read-mode = lease, read-lease = off }"));

    [Fact]
    public async Task An_idle_sequencer_drops_a_silent_member_and_takes_it_back()
    {
        var cluster = await StartClusterAsync(3);
        await IdleAsync(cluster);
        var sequencer = await cluster.SequencerAsync();
        var member = cluster.Nodes.First(node => node != sequencer);

        await member.CrashAsync();
        await cluster.WaitUntilAsync(
            "the member is dropped",
            statuses => cluster.Nodes.Any(node => statuses[node]?.Figures?.Members.Count(m => m.IsInSync) == 2));
        await cluster.StartAsync(member);

        await cluster.WaitUntilHealedAsync();
        await IdleAsync(cluster);
    }
}
