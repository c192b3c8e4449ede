using Akka.Actor;
using RecoverKV.Client.Akka;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Server.Testing;

namespace RecoverKV.MultiNode.Specs.ActorApi;

/// <summary>A watch of the cluster actor that cannot go on ends with a message.</summary>
public sealed class ClusterActorWatchesSpec : MultiNodeSpec
{
    [Fact]
    public async Task Watches_fill_all_nodes_and_those_of_a_dead_node_move_or_end_as_busy()
    {
        // One actor system may have three of these on each node.
        var cluster = StopAfterwards(await RecoverKvTestCluster.StartAsync(3, "recoverkv.actors.max-watches = 4"));
        var store = Sys.ActorOf(RecoverKvStore.RemoteProps(cluster.ActorPaths));
        for (var i = 0; i < 9; i++) store.Tell(new Watch("k"), TestActor);
        Assert.All(ReceiveN(9), reply => Assert.IsType<WatchStarted>(reply));

        await cluster.Nodes[0].KillAsync();
        await cluster.Client.PutAsync("k", "v");

        var replies = ReceiveN(9);
        Assert.Equal(6, replies.OfType<WatchEvents>().Count());
        Assert.Equal(3, replies.OfType<NotApplied>().Count(end => end.Reason == FailureReason.Busy));
    }

    [Fact]
    public async Task A_key_space_is_served_once_it_exists_and_its_deletion_ends_watches_and_leases()
    {
        var cluster = StopAfterwards(await RecoverKvTestCluster.StartAsync());
        var address = cluster.ActorPaths[0].Replace("/store", "/spaces/shop");
        var store = Sys.ActorOf(RecoverKvStore.RemoteProps([address], null, TestCluster.Timeout));
        var owner = CreateTestProbe();
        store.Tell(new Watch("k"), TestActor);
        store.Tell(new LeaseGrant(TimeSpan.FromHours(1)) { KeepAlive = true }, owner);
        await cluster.Client.CreateSpaceAsync("shop");
        await ExpectMsgAsync<WatchStarted>();
        await owner.ExpectMsgAsync<LeaseGranted>();

        await cluster.Client.DeleteSpaceAsync("shop", "shop");

        Assert.Equal(FailureReason.ClusterReplaced, (await ExpectMsgAsync<NotApplied>()).Reason);
        await owner.ExpectMsgAsync<LeaseLost>();
    }
}
