using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R1, R2, R8, R18: elections finish, and the in-sync set follows the members' speed.</summary>
public sealed class ProgressScriptsSpec
{
    [Fact]
    [ScriptOf(InjectedBugs.InSyncCandidatesOnly)]
    public void Two_members_that_are_outside_the_sets_of_their_own_views_elect()
    {
        var cluster = new LinkedCores(3) { CutOff = { 3 } };
        cluster.Until(() => cluster.InSync == "n1 n2");

        // The view that admits n3 and drops n2 reaches only n2.
        var epoch = cluster.View.Epoch;
        cluster.Hold(packet => packet is { From: 2, Message: Synchronized }
            || (packet is { To: 3, Message: InstallView } && packet.Message.Epoch > epoch));
        cluster.CutOff.Clear();
        cluster.Until(() => cluster[2].Core.View.Epoch > epoch);
        Assert.All([2, 3], node => Assert.DoesNotContain(Node(node), cluster[node].Core.View.InSync));

        cluster.CutOff.Add(1);
        cluster.StopHolding();
        Script.Forbid("a majority without a sequencer", !cluster.Reaches(() => cluster.InSync == "n2 n3", 20_000));
    }

    [Fact]
    [ScriptOf(InjectedBugs.RestNeverEnds)]
    public void Resting_followers_replace_a_lost_sequencer()
    {
        var cluster = new LinkedCores(3, change: o => o with { RestInterval = Ms(2000) });
        cluster.Until(() => cluster[2].Core.IsResting && cluster[3].Core.IsResting);
        cluster.CutOff.Add(1);
        Script.Forbid("a majority without a sequencer", !cluster.Reaches(() => cluster.InSync == "n2 n3", 20_000));
    }

    [Fact]
    [ScriptOf(InjectedBugs.SlowMemberKept)]
    public void A_distant_follower_stops_delaying_writes()
    {
        var cluster = new LinkedCores(3) { Delay = (from, to) => from == 3 || to == 3 ? 40 : 0 };
        Assert.True(cluster.Put("k") >= 80);
        cluster.Wait(30_000);
        Script.Forbid("writes that wait for a slow member", cluster.Put("k") >= 80);
    }

    [Fact]
    [ScriptOf(InjectedBugs.SlowSequencerKept)]
    public void A_sequencer_that_keeps_pausing_hands_over()
    {
        var cluster = new LinkedCores(3);
        cluster.KeepWriting();
        var seen = cluster.Record(packet => packet.Message is Handover or Heartbeat { WantsSurvey: true });
        // Each pause is too short for an election.
        cluster.IsPaused = node => node == 1 && cluster.Time % 3000 < 700;
        cluster.Until(() => seen.Count > 0);

        var isReplaced = cluster.Reaches(() => cluster.InSync == "n2 n3", within: 30_000);
        Assert.Equal(isReplaced, seen.Any(packet => packet.Message is Handover { Slow: true }));
        Script.Forbid("a slow sequencer that stays", !isReplaced);
    }

    [Fact]
    public void A_member_that_promised_a_little_too_late_gets_more_time_at_its_next_attempt()
    {
        var cluster = new LinkedCores(3) { CutOff = { 3 } };
        cluster.Until(() => cluster.InSync == "n1 n2");
        var usualWait = (int)cluster[1].Core.Options.ResendInterval.TotalMilliseconds;
        cluster.DiskDelay = node => node == 3 ? usualWait + 50 : 0;
        var promises = cluster.Record(packet => packet is { From: 3, Message: Promise _ });
        cluster.CutOff.Clear();

        cluster.UntilNextView();
        Assert.Equal(("n1 n2", cluster.View.Epoch), (cluster.InSync, cluster[3].Core.PromisedEpoch));
        Assert.Empty(promises);

        cluster.UntilNextView();
        Assert.Equal("n1 n2 n3", cluster.InSync);
    }

    [Fact]
    public void A_slow_campaign_survives_a_reply_to_a_ping_that_overtakes_many_others()
    {
        const int OneWay = 3000;
        var cluster = new LinkedCores(3) { CutOff = { 1 }, Delay = (_, _) => OneWay, Patience = 40 * OneWay };
        // n2 is the only candidate, and has measured the delay before it campaigns.
        List<LinkedCores.Packet> replies = [];
        replies = cluster.Record(
            packet => packet is { To: 2, Message: ProbeReply { Number: 0 } },
            isLost: packet => packet.Message is Canvass && (packet.From == 3 || replies.Count < 2));
        TimeSpan PingedAt(Index reply) => ((ProbeReply)replies[reply].Message).Clock;
        cluster.Until(() => cluster[2].Core.PromisedEpoch > cluster.Views[^1].Epoch);
        var campaign = cluster[2].Core.PromisedEpoch;

        cluster.Delay = (from, _) => from == 3 ? 0 : OneWay;
        cluster.Until(() => PingedAt(^1) - PingedAt(^2) > 2 * cluster[2].Core.Options.Lease, within: OneWay);
        cluster.Delay = (_, _) => OneWay;
        cluster.Until(() => PingedAt(^1) < PingedAt(^2), within: OneWay);

        cluster.UntilNextView();
        Assert.Equal((campaign, "n2 n3"), (cluster.Views[^1].Epoch, cluster.InSync));
    }

    [Fact]
    public void A_candidate_tries_another_donor_after_one_that_its_voters_cannot_reach()
    {
        var cluster = new LinkedCores(5);
        cluster.Put("k");
        var held = cluster.Hold(packet => packet.Message is Append);
        cluster.Begin(Then(APut("orphan")));
        cluster.Until(() => held.Count > 0);
        cluster.Restart(1);
        // Once n1 canvasses, it would promise too.
        held = cluster.Hold(packet => packet.Message is Canvass);
        cluster.Until(() => held.Any(packet => packet.From == 1));

        // The promise of n1 arrives before the candidate's own, so n1 also wins the tie once n2 has fetched its log.
        cluster.DiskDelay = node => node == 2 ? 20 : 0;
        var requests = cluster.Record(
            packet => packet.Message is Synchronize,
            isLost: packet => packet is { From: 1, To: not 2 } or { From: not 2, To: 1 }
                or { From: not 2, Message: Canvass });
        cluster.UntilNextView();

        Assert.Equal(Node(1), ((Synchronize)requests[0].Message).Donor);
        Assert.NotEqual(Node(1), ((Synchronize)requests[^1].Message).Donor);
        cluster.Put("l");
        Assert.NotNull(cluster[2].Core.State.Find("k"));
    }
}
