using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R1, R5, R8: no replica answers a read from a state that the others have left behind.</summary>
public sealed class ReadScriptsSpec
{
    [Fact]
    [ScriptOf(InjectedBugs.NoWaitForLease, InjectedBugs.LeaseNeverEnds)]
    public void A_candidate_waits_out_a_lease_that_only_its_voter_knows()
    {
        var cluster = Script.WithLeases();
        cluster.TakeLease(1, grantor: 3);
        cluster.Sever(1);
        cluster.UntilNextView();
        cluster.ForbidStaleRead(1);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseForgottenInRestart)]
    public void A_lease_outlasts_a_restart_of_the_voter_that_granted_it()
    {
        var cluster = Script.WithLeases();
        cluster.TakeLease(1, grantor: 3);
        cluster.RestartWith(3);
        cluster.Sever(1);
        cluster.UntilNextView();
        cluster.ForbidStaleRead(1);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseExceedsView)]
    public void No_lease_is_longer_than_a_restarted_voter_assumes()
    {
        var cluster = new LinkedCores(
            3, change: o => o with { ShortLease = Ms(20_000), RestInterval = Ms(5000) });
        cluster.TakeLease(1, grantor: 3);
        // The rest keeps n1 in service without echoes.
        cluster.Until(() => cluster[1].Core.IsResting);
        cluster.RestartWith(3);
        cluster.Sever(1);
        cluster.UntilNextView();
        cluster.ForbidStaleRead(1);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseGrantedAfterPromise)]
    public void A_voter_grants_no_lease_that_its_promise_did_not_list()
    {
        var cluster = Script.WithLeases();
        var views = cluster.Hold(packet => packet.Message is InstallView);
        cluster.Sever(1);
        cluster.Until(() => views.Count > 0);
        cluster.CutOff.Clear();
        cluster.Hold(packet => packet is not { From: 1 or 3, Message: Confirm or ConfirmReply });
        cluster.BeginRead(1, "k");
        cluster.Wait(10);
        Assert.Equal((E(1), E(2)), (cluster[3].Core.View.Epoch, cluster[3].Core.PromisedEpoch));

        cluster.StopHolding();
        cluster.FailOver();
        cluster.ForbidStaleRead(1);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseOfEachNode)]
    public void Voters_with_a_shorter_setting_wait_out_the_lease_time_of_the_view()
    {
        var cluster = new LinkedCores(3, lease: 3000);
        foreach (var node in new[] { 2, 3 }) cluster.RestartWith(node, change: o => o with { Lease = Ms(1000) });
        Assert.True(cluster.HasReadLease(1));
        Assert.Equal(Ms(3000), cluster[2].Core.View.Lease);

        cluster.FailOver();
        cluster.ForbidStaleRead(1);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseFromArrival)]
    public void Grants_that_arrive_after_their_view_has_ended_give_no_lease()
    {
        var cluster = Script.WithLeases();
        var grants = cluster.Hold(packet => packet.Message is ConfirmReply);
        cluster.BeginRead(3, "k");
        cluster.Until(() => grants.Count == 2);
        cluster.Sever(3);
        cluster.Put("without n3");

        grants.ForEach(cluster.Deliver);
        cluster.ForbidStaleRead(3);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseNeverEnds, InjectedBugs.NoWaitForLease)]
    public void The_short_lease_of_a_dropped_member_ends_before_the_next_commit()
    {
        var cluster = new LinkedCores(3, change: o => LinkedCores.OfLeasingNode(o) with { ShortLease = Ms(500) });
        cluster.KeepWriting();
        cluster.Wait(10_000);
        Assert.True(cluster.Finds(3, "load"));

        cluster.CutOff.Add(3);
        cluster.Until(() => cluster[1].Core.PromisedEpoch > E(1));
        Assert.True(cluster.HasReadLease(3));
        cluster.ForbidStaleRead(3);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseWithoutSequencer)]
    public void A_lease_does_not_rest_on_followers_alone()
    {
        var cluster = Script.WithLeases();
        cluster.AskForLease(3, grantor: 2);
        cluster.Sever(3);
        cluster.ForbidStaleRead(3);
    }

    [Fact]
    [ScriptOf(InjectedBugs.MinorityGrantsLease)]
    public void A_partitioned_sequencer_alone_grants_no_lease()
    {
        var cluster = Script.WithLeases(members: 5);
        cluster.AskForLease(5, grantor: 1);
        cluster.Sever(5);
        cluster.Sever(1);
        cluster.UntilNextView();
        cluster.ForbidStaleRead(5);
    }

    [Fact]
    [ScriptOf(InjectedBugs.RemovedLeaseIgnored)]
    public void The_lease_of_a_removed_member_is_waited_out()
    {
        var cluster = new LinkedCores(4, change: LinkedCores.OfLeasingNode);
        Assert.True(!cluster.Finds(4, "k") && cluster.HasReadLease(4));
        cluster.CutOff.Add(4);
        cluster.AskOnce(cluster.Request(MembershipAction.Remove, "n4"));
        cluster.UntilNextView();
        Assert.Equal("n1 n2 n3", cluster.Members);
        cluster.ForbidStaleRead(4);
    }

    [Fact]
    public void Late_messages_of_a_stopped_run_do_not_give_up_the_lease_of_the_next()
    {
        var cluster = new LinkedCores(3);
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
        cluster.StaysInView(500);
        cluster.ForbidStaleRead(3);
    }

    [Fact]
    public void A_replica_waits_out_the_leases_of_a_view_whose_sequencer_has_failed()
    {
        var cluster = new LinkedCores(3, lease: 3000) { CutOff = { 3 } };
        cluster.Input(1, (core, now) => core.SequencerFailed(now));
        Assert.Equal((false, true), (cluster[1].Core.HasSequencer, cluster.HasReadLease(3)));

        cluster.UntilNextView();
        cluster.ForbidStaleRead(3);
    }

    [Fact]
    [ScriptOf(InjectedBugs.RestCountsAsLease)]
    public void A_sequencer_that_is_deposed_while_it_rests_answers_no_read()
    {
        var cluster = new LinkedCores(3, change: o => o with { RestInterval = Ms(5000) });
        cluster.Until(() => cluster[1].Core.IsResting && cluster[2].Core.IsResting);
        // The read wakes the followers.
        cluster.BeginRead(2, "k");
        cluster.FailOver();
        Assert.True(cluster[1].Core.IsResting);
        cluster.ForbidStaleRead(1);
    }

    [Fact]
    [ScriptOf(InjectedBugs.EarlierReadIndexUsed)]
    public void A_read_does_not_use_an_index_that_was_requested_before_it_arrived()
    {
        var cluster = new LinkedCores(3, change: o => o with { HeartbeatInterval = Ms(200) });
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
        Script.Forbid("a stale read", later() is { Versions: [null] });
    }
}
