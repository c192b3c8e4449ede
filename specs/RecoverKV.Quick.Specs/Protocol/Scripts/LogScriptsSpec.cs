using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R1 to R3, R7, R11: replicas agree on the committed entries, and keep them.</summary>
public sealed class LogScriptsSpec
{
    [Fact]
    [ScriptOf(InjectedBugs.NoEpochGate)]
    public void A_late_batch_of_a_deposed_sequencer_is_ignored()
    {
        var cluster = new LinkedCores(3);
        var (orphan, held) = FailOverWithOrphan(cluster);

        cluster.Deliver(held.First(packet => packet.To != cluster.Sequencer));
        Script.Forbid("two committed entries with one uid", DifferAtNextWrite(cluster, orphan, 2, 3));
    }

    [Fact]
    [ScriptOf(InjectedBugs.OwnSequencerNotFenced)]
    public void A_late_batch_of_the_own_sequencer_is_ignored_in_its_next_view()
    {
        var cluster = new LinkedCores(3);
        cluster.Put("k");
        var (epoch, uid) = (cluster.View.Epoch, cluster[1].Core.Contiguous.Next);
        cluster.BeginViewChange();
        cluster.UntilNextView();
        Assert.Equal((1, uid), (cluster.Sequencer, cluster.View.FirstUid));

        // These cores embed their sequencers, so the script stands in for the mailbox between the two.
        var late = new SequencerOutput.Replicate(Append(epoch.Value, uid.Value, uid.Value));
        cluster.Input(1, (core, now) => core.Receive(now, late));
        Script.Forbid("two committed entries with one uid", DifferAtNextWrite(cluster, uid, 1, 2));
    }

    [Fact]
    [ScriptOf(InjectedBugs.VotesForgotten)]
    public void A_restarted_voter_does_not_promise_its_epoch_to_another_candidate()
    {
        var voter = Roles.Follower(3);
        Assert.True(Promises(voter, candidate: 2));
        Script.Forbid("two promises of one epoch", Promises(voter.Crash(), candidate: 1));

        static bool Promises(CoreKit kit, int candidate)
        {
            kit.WaitFor(Sends<Canvass>);
            return kit.Receive(candidate, new RequestPromise(E(2), E(0))).Concat(kit.DiskCatchesUp())
                .Any(Sends<Promise>);
        }
    }

    [Fact]
    [ScriptOf(InjectedBugs.OrphanAcknowledged)]
    public void An_orphan_that_is_still_on_disk_does_not_count_in_an_election()
    {
        var cluster = new LinkedCores(3);
        var (orphan, _) = FailOverWithOrphan(cluster);
        cluster.Put("l");
        cluster.CutOff.Add(cluster.Sequencer);
        cluster.RestartWith(1);
        cluster.CutOff.Remove(1);

        var reports = cluster.Record(
            packet => packet is { From: 1, Message: Synchronized },
            isLost: packet => packet is { From: 1, Message: Canvass or Fetch });
        cluster.Until(() => reports.Count > 0);
        Assert.Contains(cluster[1].Journal, fact => fact is OrphansDropped);
        Assert.Null(cluster[1].Core.EntryAt(orphan));
        Script.Forbid("an acknowledgement of a missing entry", ((Synchronized)reports[0].Message).Contiguous >= orphan);
    }

    [Fact]
    [ScriptOf(InjectedBugs.LateSynchronization)]
    public void A_late_copy_of_a_synchronization_drops_no_entry_of_the_new_view()
    {
        var cluster = new LinkedCores(3);
        cluster.Put("k");
        var copies = cluster.Record(packet => packet.Message is Synchronize);
        cluster.FailOver();
        cluster.Hold(packet => packet.Message is Commit or Heartbeat);
        cluster.Put("l");
        var (follower, uid) = (cluster[copies[^1].To].Core, cluster[cluster.Sequencer].Core.Committed);
        Assert.Equal((uid, uid.Previous), (follower.Contiguous, follower.Committed));

        cluster.Deliver(copies[^1]);
        Script.Forbid("the loss of a committed entry", follower.Contiguous < uid);
    }

    [Fact]
    [ScriptOf(InjectedBugs.AmnesiaTrusted)]
    public void A_member_that_has_lost_a_committed_entry_is_not_a_donor()
    {
        var cluster = new LinkedCores(3);
        cluster.MoveAway(3);
        var earlierDisk = cluster[2].OnDisk;
        cluster.Hold(packet => packet is { To: 3, Message: Entries or Append _ });
        cluster.Put("k");
        var uid = cluster[1].Core.Committed;
        cluster.Until(() => cluster[3].Core.Committed == uid);

        cluster.CutOff.Add(1);
        cluster.RestartWith(2, earlierDisk);
        var promises = cluster.Record(packet => packet.Message is Promise);
        cluster.Until(() => promises.Count > 0);
        Assert.True(cluster[2].Core.Contiguous < uid);
        var isElected = cluster.Reaches(() => cluster.InSync == "n2 n3", within: 10_000);
        Script.Forbid("a view without a committed entry", isElected && cluster.View.FirstUid <= uid);
    }

    [Fact]
    [ScriptOf(InjectedBugs.HistoryTrimmedTooFar)]
    public void A_member_that_has_missed_several_views_still_drops_its_orphan()
    {
        var cluster = new LinkedCores(3);
        var (orphan, _) = FailOverWithOrphan(cluster);
        for (var views = 0; views < 3; views++)
        {
            cluster.Put("l");
            cluster.BeginViewChange();
            cluster.UntilNextView();
        }

        cluster.CutOff.Clear();
        cluster.Until(() => cluster[1].Core.Applied >= orphan);
        Script.Forbid("an applied orphan", cluster[1].Core.State.Find("orphan") is not null);
    }

    // The last batch of n1 reaches no other node, and the next view begins at its uid.
    private static (Uid Orphan, List<LinkedCores.Packet> Batches) FailOverWithOrphan(LinkedCores cluster)
    {
        cluster.Put("k");
        var held = cluster.Hold(packet => packet is { From: 1, Message: Append _ });
        cluster.Begin(Then(APut("orphan")));
        cluster.Until(() => held.Count > 0);
        cluster.FailOver();
        cluster.StopHolding();
        Assert.Equal(cluster.View.FirstUid, cluster[1].Core.Contiguous);
        return (cluster.View.FirstUid, held);
    }

    private static bool DifferAtNextWrite(LinkedCores cluster, Uid uid, int one, int other)
    {
        cluster.Begin(Then(APut("l")));
        cluster.Until(() => cluster[one].Core.Applied == uid && cluster[other].Core.Applied == uid);
        return cluster[one].Core.Digest != cluster[other].Core.Digest;
    }
}
