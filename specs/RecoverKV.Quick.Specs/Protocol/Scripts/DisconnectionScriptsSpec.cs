using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R1, R2: the end of the sequencer's connections starts an election, which waits only for the read leases
/// that run.</summary>
public sealed class DisconnectionScriptsSpec
{
    [Fact]
    [ScriptOf(InjectedBugs.DisconnectionIgnored)]
    public void A_dead_sequencer_is_replaced_at_once_if_no_lease_runs()
    {
        var cluster = LinkedCores.Writing();
        cluster.Sever(1);
        Script.Forbid("a slow fail-over", !cluster.Reaches(() => Serve(cluster, "n2 n3"), within: 10));
    }

    [Theory]
    [InlineData(1, false, 100)]
    [InlineData(1, true, 10)]
    [InlineData(2, false, 10)]
    [InlineData(3, false, 10)]
    public void Only_the_lease_of_a_holder_that_does_not_promise_is_waited_out(int reader, bool byMajority, int time)
    {
        var cluster = new LinkedCores(3, change: o => LinkedCores.OfNode(o) with { ReadsByMajority = byMajority });
        Assert.Equal((false, !byMajority), (cluster.Finds(reader, "k"), cluster.HasReadLease(reader)));
        var start = cluster.Time;
        cluster.Sever(1);
        cluster.Until(() => Serve(cluster, "n2 n3"));
        Assert.Equal(time, cluster.Time - start);
    }

    [Fact]
    public void The_candidate_names_the_lease_and_asks_for_a_tick_at_its_end()
    {
        var cluster = Script.WithLeases();
        cluster.TakeLease(1, grantor: 3);
        var (kit, end) = (cluster[2], cluster[2].Now + Ms(500));
        cluster.Sever(1);
        Assert.Null(kit.Core.KnownSequencer(kit.Now));
        cluster.Wait(100);
        Assert.Equal(end, kit.Core.TickDueAt);
        Assert.Equal("writes wait for the read lease of n1, which expires in 0.4 s", kit.Trouble);
        cluster.Wait(400);
        Assert.Equal((null, true), (kit.Core.TickDueAt, kit.Core.IsSequencer));
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(0, true)]
    public void Silence_or_long_read_leases_still_take_a_lease_time(int readLease, bool isNoticed)
    {
        var cluster = new LinkedCores(3, change: o => o with { ShortLease = Ms(readLease) }) { CutOff = { 1 } };
        if (isNoticed) cluster.Disconnect(1, 2, 3);
        Assert.False(cluster.Reaches(() => cluster[2].Core.PromisedEpoch > E(1), within: 890));
        cluster.Until(() => Serve(cluster, "n2 n3"), within: 120);
    }

    [Fact]
    public void A_voter_answers_a_canvass_again_when_its_own_connections_end()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode) { CutOff = { 1 } };
        var replies = cluster.Record(packet => packet.Message is CanvassReply);
        cluster.Disconnect(1, 2);
        cluster.Wait(10);
        cluster.Disconnect(1, 3);
        cluster.Until(() => Serve(cluster, "n2 n3"), within: 10);
        Assert.Equal([false, true], replies.Select(packet => ((CanvassReply)packet.Message).Would));
    }

    [Fact]
    public void The_last_messages_of_the_dead_process_do_not_call_off_the_election()
    {
        var cluster = LinkedCores.Writing();
        var late = cluster.Hold(packet => packet.From == 1);
        cluster.Until(() => late.Any(p => p.Message is Heartbeat) && late.Any(p => p.Message is Append));
        cluster.Sever(1);
        late.ForEach(cluster.Deliver);
        cluster.Until(() => Serve(cluster, "n2 n3"), within: 10);
    }

    [Theory]
    [InlineData(typeof(CanvassReply))]
    [InlineData(typeof(Promise))]
    [InlineData(typeof(Synchronized))]
    [InlineData(typeof(AcceptedView))]
    public void A_candidate_that_dies_is_replaced_too(Type awaited)
    {
        var cluster = new LinkedCores(5, change: LinkedCores.OfNode);
        var held = cluster.Hold(packet => packet.To == 2 && packet.Message.GetType() == awaited);
        cluster.Sever(1);
        cluster.Until(() => held.Count == 3, within: 10);
        cluster.Sever(2);
        cluster.Until(() => Serve(cluster, "n3 n4 n5"), within: 10);
    }

    [Fact]
    public void A_voter_that_dies_during_the_wait_for_a_lease_costs_no_time()
    {
        var cluster = new LinkedCores(5, change: LinkedCores.OfLeasingNode);
        Assert.False(cluster.Finds(1, "k"));
        cluster.Sever(1);
        cluster.Wait(50);
        Assert.NotNull(cluster[2].Core.TickDueAt);
        cluster.Sever(5);
        cluster.Until(() => Serve(cluster, "n2 n3 n4"), within: 50);
    }

    [Theory]
    [InlineData(typeof(Promise))]
    [InlineData(typeof(Synchronized))]
    [InlineData(typeof(AcceptedView))]
    public void Nor_does_one_that_dies_before_it_responds(Type awaited)
    {
        var cluster = new LinkedCores(5, change: LinkedCores.OfNode);
        var held = cluster.Hold(packet => packet.From == 5 && packet.Message.GetType() == awaited);
        cluster.Sever(1);
        cluster.Until(() => held.Count > 0, within: 10);
        Assert.Single(cluster.Views);
        cluster.Sever(5);
        cluster.Until(() => Serve(cluster, "n2 n3 n4"), within: 10);
    }

    [Fact]
    public void A_view_that_rests_elects_at_once()
    {
        var cluster = new LinkedCores(3, change: o => LinkedCores.OfNode(o) with { RestInterval = Ms(2000) });
        cluster.Wait(1500);
        Assert.True(cluster[2].Core.IsResting && cluster[3].Core.IsResting);
        cluster.Sever(1);
        cluster.Until(() => Serve(cluster, "n2 n3"), within: 10);
        Assert.InRange(cluster.Put("k"), 0, 10);
    }

    [Fact]
    [ScriptOf(InjectedBugs.HeardSequencerDeposed)]
    public void One_bad_link_deposes_nobody()
    {
        var cluster = LinkedCores.Writing();
        var canvasses = cluster.Record(
            packet => packet is { From: 2, Message: Canvass }, isLost: packet => packet.From + packet.To == 3);
        cluster.Disconnect(1, 2);
        cluster.Wait(5000);
        Assert.NotEmpty(canvasses);
        Script.Forbid("a needless election", cluster.Views.Any(view => view.Sequencer != Node(1)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1500)]
    public void Nor_does_it_in_a_view_that_rests(int afterHeartbeat)
    {
        var cluster = new LinkedCores(3, change: o => LinkedCores.OfNode(o) with { RestInterval = Ms(2000) });
        var heartbeats = cluster.Record(packet => packet.Message is Heartbeat { Rest.Ticks: > 0 });
        cluster.Until(() => heartbeats.Count > 0);
        cluster.Wait(afterHeartbeat);
        cluster.Hold(packet => packet.From + packet.To == 3);
        cluster.Disconnect(1, 2);
        cluster.Wait(5000);
        Assert.All(cluster.Views, view => Assert.Equal(Node(1), view.Sequencer));
    }

    [Fact]
    [ScriptOf(InjectedBugs.ResetsTrusted)]
    public void Connections_that_are_reset_every_second_cause_one_election()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode);
        for (var second = 0; second < 70; second++) ResetConnectionsOfSequencer(cluster);
        var elections = cluster.Views.Zip(cluster.Views.Skip(1)).Count(v => v.First.Sequencer != v.Second.Sequencer);
        Assert.NotEqual(0, elections);
        Script.Forbid("a stream of elections", elections > 1);
    }

    [Fact]
    public void A_minute_after_the_last_reset_a_fail_over_is_quick_again()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode);
        ResetConnectionsOfSequencer(cluster);
        Assert.Single(cluster[3].Notices, text => text.Contains("to n1, which kept running", StringComparison.Ordinal));
        cluster.Wait(60_000);
        cluster.Sever(2);
        cluster.Until(() => Serve(cluster, "n1 n3"), within: 10);
    }

    [Fact]
    public void A_process_that_restarts_at_once_does_not_count_as_a_reset()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode);
        cluster.Sever(1);
        cluster.Wait(50);
        cluster.Restart(1);
        cluster.CutOff.Clear();
        cluster.Wait(1000);
        cluster.Sever(2);
        cluster.Until(() => Serve(cluster, "n1 n3"), within: 10);
    }

    private static bool Serve(LinkedCores cluster, string nodes) => cluster.InSync == nodes
        && nodes.Split(' ').Select(name => cluster[name[^1] - '0']).All(kit => kit.Core.Serves(kit.Now));

    // Both sides notice it, and connect again after 100 ms. One second passes.
    private static void ResetConnectionsOfSequencer(LinkedCores cluster)
    {
        var sequencer = cluster.Sequencer;
        cluster.Sever(sequencer);
        foreach (var node in Enumerable.Range(1, 3).Except([sequencer])) cluster.Disconnect(node, sequencer);
        cluster.Wait(100);
        cluster.CutOff.Clear();
        cluster.Wait(900);
    }
}
