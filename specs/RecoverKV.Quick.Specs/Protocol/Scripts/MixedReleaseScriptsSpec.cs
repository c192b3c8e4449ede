using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R5: read leases stay safe beside a node of 0.5.0, which neither notes nor lists them.</summary>
public sealed class MixedReleaseScriptsSpec
{
    [Fact]
    [ScriptOf(InjectedBugs.PromiseUnderLease)]
    public void A_voter_waits_out_its_grants_for_a_candidate_that_would_not()
    {
        var cluster = new LinkedCores(
            3, change: o => o with { ShortLease = Ms(500), SilenceLimit = Ms(60_000) });
        var held = cluster.Hold(packet => packet.From == 2 || packet.To == 2);
        cluster.Until(() => held.Any(packet => packet is { From: 2, Message: Canvass }));
        Assert.True(!cluster.Finds(1, "k") && cluster.HasReadLease(1));

        ImitateOldRelease(cluster, 2);
        cluster.CutOff.Add(1);
        cluster.Disconnect(1, 3);
        cluster.Deliver(held.First(packet => packet is { To: 3, Message: Canvass }));
        cluster.UntilNextView();
        cluster.ForbidStaleRead(1);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LeaseWithoutSequencer)]
    public void A_lease_does_not_rest_on_a_follower_that_may_be_rolled_back()
    {
        var cluster = Script.WithLeases();
        cluster.AskForLease(3, grantor: 2);
        cluster.RestartWith(2);
        ImitateOldRelease(cluster, 2);
        cluster.Sever(3);
        cluster.ForbidStaleRead(3);
    }

    [Fact]
    [ScriptOf(InjectedBugs.UnlistedLeasesIgnored)]
    public void A_successor_waits_out_the_grants_of_a_sequencer_that_was_rolled_back()
    {
        var cluster = Script.WithLeases();
        cluster.TakeLease(3, grantor: 1);
        cluster.Sever(3);
        cluster.AskOnce(cluster.Request(MembershipAction.MoveSequencer, "n2"));
        cluster.RestartWith(1);
        ImitateOldRelease(cluster, 1);
        cluster.UntilNextView();
        Assert.Equal(2, cluster.Sequencer);
        cluster.ForbidStaleRead(3);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LongLeaseNotAwaited)]
    public void A_quick_election_waits_out_a_lease_that_a_follower_takes_from_echoes()
    {
        var cluster = Script.WithLeases(members: 5);
        ImitateOldRelease(cluster, 5, hasLongLeases: true);
        cluster.Wait(2000);
        cluster.Sever(5);
        cluster.Sever(1);
        cluster.UntilNextView();
        cluster.Put("latest");
        // Such a node answers reads by itself for as long as it is ALIVE.
        Script.Forbid("a commit without the holder of a read lease", cluster[5].Mode == NodeMode.Alive);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LongLeaseNotAwaited)]
    public void So_does_a_sequencer_that_drops_this_follower()
    {
        var cluster = new LinkedCores(3, lease: 3000, change: LinkedCores.OfLeasingNode);
        ImitateOldRelease(cluster, 3, hasLongLeases: true);
        cluster.Wait(3000);
        cluster.Sever(3);
        cluster.Put("latest");
        Script.Forbid("a commit without the holder of a read lease", cluster[3].Mode == NodeMode.Alive);
    }

    [Fact]
    public void A_view_of_0_5_0_has_neither_noted_leases_nor_a_quick_election()
    {
        var kit = Roles.Follower(view: View1() with { NotesLeases = false }, options: LinkedCores.OfLeasingNode);
        kit.Receive(1, Beat(1, kit.Now));
        kit.Read(Ann, "k").Exactly(To(1, new Confirm(CoreKit.Run, 1)), To(3, new Confirm(CoreKit.Run, 1)));
        kit.Core.Disconnected(kit.Now, Node(1));
        Assert.DoesNotContain(kit.Wait(990), Sends<Canvass>);
        Assert.Contains(kit.Wait(10), Sends<Canvass>);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 700)]
    public void After_a_view_of_0_5_0_a_member_that_it_dropped_may_still_hold_a_lease(bool notesLeases, int wait)
    {
        var view = View1(1, 2) with { NotesLeases = notesLeases };
        var kit = Roles.Follower(view: view);
        kit.WaitFor(Sends<Canvass>);
        kit.Receive(1, new CanvassReply(E(2), true, E(1)));
        kit.DiskCatchesUp();
        kit.Receive(1, Promise(2, view, 0, 0) with { Leases = [new(Node(3), Ms(900))] });
        Assert.Contains(kit.Wait(200), Sends<Synchronize>);
        Assert.Equal(wait == 0, kit.Receive(1, new Synchronized(E(2), U(0))).Any(Sends<InstallView>));
        Assert.Equal(kit.Now + Ms(wait), kit.Core.TickDueAt ?? kit.Now);
    }

    // The messages to and from the node lose the fields that 0.5.0 does not know.
    private static void ImitateOldRelease(LinkedCores cluster, int node, bool hasLongLeases = false) =>
        cluster.Tamper = (header, message) => message switch
        {
            _ when header.From.Node != Node(node) && header.To != Node(node) => message,
            RequestPromise m => m with { AwaitsLeases = false },
            Promise m => m with { Leases = null, View = m.View with { NotesLeases = false } },
            InstallView m => new InstallView(m.View with { NotesLeases = false }),
            Confirm m => new Confirm(m.Run, m.Number),
            HeartbeatAck m when header.To != Node(node) => m with { UsesShortLease = !hasLongLeases },
            _ => message,
        };
}
