using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R1, R5, R8: no replica answers a read from a state that the others have left behind.</summary>
public sealed class ReadScriptsSpec
{
    [Theory]
    [ScriptOf(InjectedBugs.PromiseUnderLease)]
    internal void A_voter_waits_out_the_lease_that_it_helped_to_grant(InjectedBugs bug)
    {
        var cluster = WithWaitingCandidate(bug);
        cluster.FailOver();
        bug.CausesStaleRead(cluster, 1);
    }

    [Theory]
    [ScriptOf(InjectedBugs.LeaseForgottenInRestart)]
    internal void A_voter_waits_out_the_lease_that_its_previous_run_helped_to_grant(InjectedBugs bug)
    {
        var cluster = WithWaitingCandidate(bug);
        cluster.RestartWith(3);
        cluster.FailOver();
        bug.CausesStaleRead(cluster, 1);
    }

    [Theory]
    [ScriptOf(InjectedBugs.LeaseOfEachNode)]
    internal void Voters_with_a_shorter_setting_wait_out_the_lease_time_of_the_view(InjectedBugs bug)
    {
        var cluster = new LinkedCores(3, lease: 3000, bug: bug);
        foreach (var node in new[] { 2, 3 }) cluster.RestartWith(node, change: o => o with { Lease = Ms(1000) });
        Assert.True(cluster.HasReadLease(1));
        Assert.Equal(Ms(3000), cluster[2].Core.View.Lease);

        cluster.FailOver();
        bug.CausesStaleRead(cluster, 1);
    }

    [Theory]
    [ScriptOf(InjectedBugs.LeaseFromArrival)]
    internal void A_heartbeat_that_arrives_after_its_view_has_ended_gives_no_lease(InjectedBugs bug)
    {
        var cluster = new LinkedCores(3, bug: bug);
        var held = cluster.Hold(packet => packet.To == 3);
        cluster.Until(() => cluster.InSync == "n1 n2" && !cluster.HasReadLease(3));

        cluster.Deliver(held.First(packet => packet.Message is Heartbeat { LeaseRun: CoreKit.Run }));
        bug.CausesStaleRead(cluster, 3);
    }

    [Theory]
    [ScriptOf(InjectedBugs.LeaseNeverEnds, InjectedBugs.NoWaitForLease)]
    internal void The_short_lease_of_a_dropped_member_ends_before_the_next_commit(InjectedBugs bug)
    {
        var cluster = new LinkedCores(3, change: o => LinkedCores.OfNode(o) with { ShortLease = Ms(500) }, bug: bug);
        cluster.KeepWriting();
        cluster.Wait(10_000);
        Assert.True(cluster.Finds(3, "load"));

        cluster.CutOff.Add(3);
        cluster.Until(() => cluster.InSync == "n1 n2");
        Assert.True(cluster.HasReadLease(3));
        bug.CausesStaleRead(cluster, 3);
    }

    [Theory]
    [ScriptOf(InjectedBugs.NoWaitForLease)]
    internal void A_short_lease_from_a_partitioned_sequencer_ends_with_its_own(InjectedBugs bug)
    {
        var cluster = new LinkedCores(5, lease: 3000, change: o => o with { ShortLease = Ms(3000) }, bug: bug);
        cluster.Put("k");
        cluster.Hold(packet => (packet.From is 1 or 5) != (packet.To is 1 or 5));
        cluster.Until(() => !cluster[1].Core.HasReadLease(cluster[1].Now + Ms(1000)));
        Assert.False(cluster.HasReadLease(5));
        Assert.True(cluster.Finds(5, "k") && cluster.HasReadLease(5));

        cluster.FailOver();
        cluster.Put("l");
        bug.Causes("a read lease that outlasts a commit without its holder", cluster.HasReadLease(5));
    }

    [Theory]
    [ScriptOf(InjectedBugs.RemovedLeaseIgnored)]
    internal void The_lease_of_a_removed_member_is_waited_out(InjectedBugs bug)
    {
        var cluster = new LinkedCores(4, lease: 3000, bug: bug) { CutOff = { 4 } };
        cluster.AskOnce(cluster.Request(MembershipAction.Remove, "n4"));
        cluster.UntilNextView();
        Assert.Equal(("n1 n2 n3", true), (cluster.Members, cluster.HasReadLease(4)));
        bug.CausesStaleRead(cluster, 4);
    }

    [Theory]
    [ScriptOf(InjectedBugs.NoWaitForLease)]
    internal void Late_messages_of_a_stopped_run_do_not_give_up_the_lease_of_the_next(InjectedBugs bug)
    {
        var cluster = new LinkedCores(3, bug: bug);
        var held = cluster.Hold(packet => packet is { From: 3, Message: HeartbeatAck or Leaving });
        cluster.Until(() => held.Count > 0);
        cluster.Input(3, (core, now) => core.Leave(now));
        cluster.Until(() => held[^1].Message is Leaving);
        cluster.StopHolding();
        cluster.RestartWith(3);
        cluster.Until(() => cluster.HasReadLease(3));
        Assert.Single(cluster.Views);

        cluster.CutOff.Add(3);
        held.ForEach(cluster.Deliver);
        bug.CausesStaleRead(cluster, 3);
    }

    [Theory]
    [ScriptOf(InjectedBugs.NoWaitForLease)]
    internal void A_replica_waits_out_the_leases_that_its_failed_sequencer_granted(InjectedBugs bug)
    {
        var cluster = new LinkedCores(3, lease: 3000, bug: bug) { CutOff = { 3 } };
        cluster.Input(1, (core, now) => core.SequencerFailed(now));
        Assert.Equal((false, true), (cluster[1].Core.HasSequencer, cluster.HasReadLease(3)));

        cluster.UntilNextView();
        bug.CausesStaleRead(cluster, 3);
    }

    [Theory]
    [ScriptOf(InjectedBugs.RestCountsAsLease)]
    internal void A_sequencer_that_is_deposed_while_it_rests_answers_no_read(InjectedBugs bug)
    {
        var cluster = new LinkedCores(3, change: o => o with { RestInterval = Ms(5000) }, bug: bug);
        cluster.Until(() => cluster[1].Core.IsResting && cluster[2].Core.IsResting);
        // The read wakes the followers.
        cluster.BeginRead(2, "k");
        cluster.FailOver();
        Assert.True(cluster[1].Core.IsResting);
        bug.CausesStaleRead(cluster, 1);
    }

    [Theory]
    [ScriptOf(InjectedBugs.EarlierReadIndexUsed)]
    internal void A_read_does_not_use_an_index_that_was_requested_before_it_arrived(InjectedBugs bug)
    {
        var cluster = new LinkedCores(3, change: o => o with { HeartbeatInterval = Ms(200) }, bug: bug);
        cluster.MoveAway(3);
        cluster.Put("other");
        Assert.True(cluster.Finds(3, "other"));
        var held = cluster.Hold(packet => packet.To == 3);
        var earlier = cluster.BeginRead(3, "k");
        cluster.Until(() => held.Any(packet => packet.Message is ReadIndexReply));
        cluster.Put("k");
        var later = cluster.BeginRead(3, "k");

        cluster.Deliver(held.First(packet => packet.Message is ReadIndexReply));
        Assert.True(earlier() is { Status: ReadStatus.Done, Versions: [null] });
        cluster.StopHolding();
        cluster.Until(() => later() is { Status: ReadStatus.Done });
        bug.Causes("a stale read", later() is { Versions: [null] });
    }

    // n2 has been partitioned for a lease time and canvasses, while n3 has kept the lease of n1 valid.
    private static LinkedCores WithWaitingCandidate(InjectedBugs bug)
    {
        var cluster = new LinkedCores(3, lease: 3000, change: o => o with { SilenceLimit = Ms(60_000) }, bug: bug);
        var held = cluster.Hold(packet => packet.From == 2 || packet.To == 2);
        cluster.Until(() => held.Any(packet => packet is { From: 2, Message: Canvass }));
        Assert.True(cluster.HasReadLease(1));
        cluster.StopHolding();
        return cluster;
    }
}
