using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs;

/// <summary>The sequencer is an actor of its own: it lives while its node leads, and its failure costs only an
/// election.</summary>
public sealed class SequencerActorSpec : MultiNodeSpec
{
    private static async Task<IActorRef?> SequencerOf(TestNode node)
    {
        try
        {
            return await node.System.ActorSelection("/user/node/replica/sequencer-*").ResolveOne(TestCluster.Timeout);
        }
        catch (ActorNotFoundException)
        {
            return null;
        }
    }

    private static Task<IActorRef> ReplicaOf(TestNode node) =>
        node.System.ActorSelection("/user/node/replica").ResolveOne(TestCluster.Timeout);

    [Theory]
    [InlineData(3)]
    [InlineData(1)]
    public async Task A_sequencer_that_fails_is_followed_by_a_new_view_and_no_acknowledged_write_is_lost(int nodes)
    {
        var cluster = await StartClusterAsync(nodes);
        await using var client = await RecoverKvClient.ConnectAsync(cluster.Endpoints);
        await using var load = Load.Start(cluster);

        // The first makes the sequencer throw, because it has asked for no lookup.
        foreach (var fatal in new object[] { new SequencerInput.LookedUp([], default), Kill.Instance })
        {
            await load.ProceedAsync(100);
            var leader = await cluster.SequencerAsync();
            var epoch = (await cluster.StatusesAsync())[leader]!.Epoch;
            var (sequencer, replica) = ((await SequencerOf(leader))!, await ReplicaOf(leader));
            foreach (var follower in cluster.Nodes.Where(node => node != leader))
                Assert.Null(await SequencerOf(follower));

            var puts = Enumerable.Range(0, 200).Select(_ => client.IncrementAsync($"count/{epoch}")).ToArray();
            sequencer.Tell(fatal);
            await sequencer.WatchAsync().WaitAsync(TestCluster.Timeout);
            await cluster.WaitUntilAsync(
                "all nodes are ALIVE in a new view",
                statuses => cluster.Nodes.All(node => statuses.IsAlive(node) && statuses[node]!.Epoch > epoch));
            await Task.WhenAll(puts);
            Assert.Equal("200", (await client.GetAsync($"count/{epoch}")).Text);
            await client.DeleteAsync($"count/{epoch}");
            Assert.Equal(replica, await ReplicaOf(leader));
        }

        await load.ProceedAsync(100);
        await load.StopAsync();
        await cluster.AssertAllEqualAsync();
    }
}
