using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>The past does not lengthen a fail-over, and a node says what one waits for.</summary>
public sealed class FailOverScriptsSpec
{
    [Fact]
    [ScriptOf(InjectedBugs.LeaseTimeStretched)]
    public void Pauses_that_have_ended_do_not_delay_an_election()
    {
        var cluster = AfterPauses();
        var views = cluster.Views.Count;
        cluster.CutOff.Add(cluster.Sequencer);
        Script.Forbid("a slow fail-over", !cluster.Reaches(() => cluster.Views.Count > views, within: 1500));
    }

    [Fact]
    public void A_sequencer_that_goes_deaf_after_the_pauses_of_others_makes_way()
    {
        var cluster = AfterPauses();
        var deaf = cluster.Sequencer;
        cluster.Hold(packet => packet.To == deaf);
        cluster.Until(() => cluster.Views[^1].Sequencer != Node(deaf), within: 5000);
    }

    [Fact]
    public void So_does_a_candidate()
    {
        var cluster = AfterPauses();
        var deaf = cluster.Sequencer;
        cluster.Hold(packet => packet.To == deaf && packet.Message is not (CanvassReply or Promise _));
        cluster.BeginViewChange();
        cluster.Until(() => cluster[deaf % 3 + 1].Core.PromisedEpoch > cluster.Views[^1].Epoch);
        cluster.Hold(packet => packet.To == deaf);
        cluster.Until(() => cluster.Views[^1].Sequencer != Node(deaf), within: 6000);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_slow_commit_does_not_excuse_the_next_disk_that_hangs(bool dropsEarly)
    {
        var cluster = new LinkedCores(3, change: dropsEarly ? LinkedCores.OfNode : null) { Patience = 100_000 };
        cluster.Put("k");
        cluster.DiskDelay = _ => 60_000;
        Assert.InRange(cluster.Put("slow"), 60_000, 60_010);
        cluster.DiskDelay = node => node == 3 ? 600_000 : 0;
        Assert.InRange(cluster.Put("next"), 1000, 6000);
    }

    [Fact]
    public void Nor_does_it_excuse_a_sequencer_whose_disk_hangs_in_a_view_change()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode) { Patience = 100_000 };
        cluster.Put("k");
        cluster.DiskDelay = _ => 10_000;
        cluster.Put("slow");
        cluster.DiskDelay = node => node == 1 ? 600_000 : 0;
        cluster.BeginViewChange();
        cluster.Until(() => cluster.InSync == "n2 n3", within: 6000);
    }

    [Fact]
    public void Nor_two_candidates_that_have_each_promised_to_themselves()
    {
        var cluster = new LinkedCores(3) { CutOff = { 1 }, Delay = (_, _) => 60, DiskDelay = _ => 6000 };
        var replies = cluster.Hold(packet => packet.Message is CanvassReply { Would: true });
        cluster.Until(() => replies.DistinctBy(packet => packet.To).Count() == 2);
        replies.ForEach(cluster.Deliver);
        Assert.All([2, 3], node => Assert.Equal(new Promised(E(2), Node(node)), cluster[node].Journal[^1]));
        cluster.StopHolding();
        (cluster.Delay, cluster.DiskDelay) = ((_, _) => 0, _ => 0);
        cluster.Until(() => cluster.InSync == "n2 n3", within: 6000 + 3000);
    }

    [Fact]
    public void A_sequencer_whose_disk_hangs_and_that_nobody_can_replace_takes_no_writes()
    {
        var cluster = new LinkedCores(1);
        cluster.KeepWriting();
        Assert.True(cluster[1].Core.TakesWrites(cluster[1].Now));
        cluster.DiskDelay = _ => 600_000;
        cluster.Until(() => !cluster[1].Core.TakesWrites(cluster[1].Now), within: 6000);
        Assert.StartsWith("its disk has not completed a sync", cluster[1].Trouble);
    }

    [Theory]
    [InlineData(true, 0, 10)]
    [InlineData(false, 90, 110)]
    public void A_follower_whose_connection_ends_costs_writes_only_its_lease(bool byMajority, int least, int most)
    {
        var cluster = new LinkedCores(3, change: o => LinkedCores.OfNode(o) with { ReadsByMajority = byMajority });
        cluster.Put("k");
        Assert.True(cluster.Finds(3, "k"));
        cluster.CutOff.Add(3);
        cluster.Input(1, (core, now) => core.Disconnected(now, Node(3)));
        Assert.InRange(cluster.Put("l"), least, most);
    }

    [Fact]
    public void A_connection_that_ends_and_holds_up_no_write_changes_no_view()
    {
        var cluster = new LinkedCores(3, change: LinkedCores.OfNode) { DiskDelay = _ => 20 };
        cluster.Input(1, (core, now) => core.Disconnected(now, Node(3)));
        cluster.Wait(200);
        cluster.Put("k");
        Assert.Single(cluster.Views);
    }

    [Fact]
    public void A_longer_lease_is_waited_out_and_named()
    {
        var cluster = WithLongLease();
        cluster.CutOff.Add(1);
        var warnings = cluster[3].Wait(5000).OfType<Effect.Warning>();
        Assert.Equal(LogEvents.WritesWaiting, Assert.Single(warnings).Event);
        cluster.Wait(5000);
        Assert.Matches(
            @"^the election waits for the timeout of n1, which expires in 1[45]\.\d s$", cluster[2].Trouble);
        Assert.False(cluster[2].Core.TakesWrites(cluster[2].Now));
        cluster.Until(() => cluster.InSync == "n2 n3", within: 16_000);
        Assert.Equal((false, Ms(1000)), (cluster.HasReadLease(1), cluster.View.Lease));
    }

    [Fact]
    [ScriptOf(InjectedBugs.NoWaitForLease)]
    public void A_longer_lease_outlasts_a_handover_and_a_restart_of_the_successor()
    {
        var cluster = WithLongLease();
        cluster.CutOff.Add(3);
        cluster.AskOnce(cluster.Request(MembershipAction.MoveSequencer, "n2"));
        cluster.Wait(500);
        var trouble = cluster[2].Trouble;
        cluster.Patience = 30_000;
        cluster.RestartWith(2);
        cluster.UntilNextView();
        cluster.ForbidStaleRead(3);
        Assert.StartsWith("writes wait for the read lease of ", trouble);
    }

    [Fact]
    public void A_successor_returns_to_its_own_lease_time_once_the_longer_one_is_over()
    {
        var cluster = WithLongLease();
        cluster.CutOff.Add(3);
        cluster.AskOnce(cluster.Request(MembershipAction.MoveSequencer, "n2"));
        cluster.Until(() => cluster.Views[^1].Lease == Ms(1000), within: 22_000);
        Assert.False(cluster.HasReadLease(3));
        cluster.StaysInView(5000);
    }

    [Fact]
    public void An_election_names_the_disk_that_it_waits_for()
    {
        var cluster = new LinkedCores(3) { DiskDelay = node => node == 3 ? 600_000 : 0, CutOff = { 1 } };
        cluster.Wait(5000);
        Assert.Equal("the election waits for the disk of n3", cluster[2].Trouble);
    }

    [Fact]
    public void An_election_names_the_member_that_an_unfinished_change_needs()
    {
        var cluster = new LinkedCores(3, waiting: 1);
        cluster.Ask(MembershipAction.AddObserver, "n4");
        cluster.Hold(packet => packet.Message is AcceptedView && cluster[1].Core.View.IsJoint);
        cluster.Wipe(3);
        cluster.Until(() => cluster[2].Core.View.IsJoint && cluster[3].Core.View.IsJoint);
        cluster.CutOff.Add(1);
        cluster.Wait(5000);
        Assert.Equal(
            "no quorum of the previous members, which an unfinished membership change needs: n1 is not responding, "
            + "n3 has lost or replaced its data directory",
            cluster[2].Trouble);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LateIncarnationAdmitted)]
    public void A_campaign_that_stood_still_admits_no_data_directory_that_is_newer_than_itself()
    {
        var cluster = new LinkedCores(3);
        var promises = cluster.Record(
            packet => packet.Message is Promise, isLost: packet => packet is { From: 3, To: 1 });
        cluster.BeginViewChange();
        cluster.Until(() => promises.Count == 2);
        var start = cluster.Time;
        cluster.IsPaused = node => node == 1;
        cluster.FailOver();
        cluster.Put("committed");

        cluster.Wipe(3);
        cluster.CutOff.SymmetricExceptWith([1, 2]);
        cluster.IsPaused = _ => false;
        cluster[1].Later(start - cluster.Time);
        promises = cluster.Record(packet => packet.Message is Promise);
        var request = new RequestPromise(cluster[1].Core.PromisedEpoch, Epoch.Zero);
        cluster.Deliver(new LinkedCores.Packet(1, 3, cluster[1].Core.HeaderTo(Node(3)), request));
        cluster.Until(() => promises.Count > 0);
        Script.Forbid("a view without a committed write", cluster.Reaches(() => cluster[1].Core.IsSequencer, 10_000));
    }

    private static LinkedCores AfterPauses()
    {
        var cluster = LinkedCores.Writing();
        var start = cluster.Time;
        cluster.IsPaused = node => node != 1 && cluster.Time - start is < 8000 or (>= 9000 and < 17_000);
        cluster.Wait(17_500);
        cluster.Until(() => Enumerable.Range(1, 3).All(node => cluster[node].Mode == NodeMode.Alive));
        cluster.BeginViewChange();
        cluster.UntilNextView();
        cluster.Wait(100);
        Assert.True(cluster[2].Core.Patience > Ms(8000));
        return cluster;
    }

    // n1 leads a view whose lease time is longer than the setting of the others.
    private static LinkedCores WithLongLease()
    {
        var cluster = new LinkedCores(3, lease: 20_000);
        cluster.RestartWith(2, change: options => options with { Lease = Ms(1000) });
        cluster.RestartWith(3, change: options => options with { Lease = Ms(1000) });
        cluster.Until(() => cluster.HasReadLease(2) && cluster.HasReadLease(3));
        Assert.Equal(Ms(20_000), cluster.View.Lease);
        return cluster;
    }
}
