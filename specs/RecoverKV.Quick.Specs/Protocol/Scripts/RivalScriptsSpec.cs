using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Bugs;
using static RecoverKV.Specs.Protocol.Given;

namespace RecoverKV.Specs.Protocol.Scripts;

/// <summary>R1: candidates for the same epoch settle it without a timeout.</summary>
public sealed class RivalScriptsSpec
{
    [Fact]
    [ScriptOf(InjectedBugs.RivalIgnored)]
    public void Of_two_rivals_the_better_ranked_wins_at_once() =>
        AssertSettled(WithoutTurns(3), [2, 3], within: 80);

    [Fact]
    [ScriptOf(InjectedBugs.RivalIgnored)]
    public void So_it_does_of_four() =>
        AssertSettled(WithoutTurns(5), [2, 3, 4, 5], within: 80);

    [Fact]
    [ScriptOf(InjectedBugs.RivalIgnored)]
    public void Rivals_that_cannot_reach_each_other_learn_it_from_their_voters()
    {
        var cluster = WithoutTurns(5);
        cluster.Hold(packet => packet is { From: 2 or 3, To: 2 or 3 } or { From: 4 or 5, Message: Canvass });
        // n4 is nearer to n2, and n5 to n3. The winner waits a moment for the promise of the other.
        cluster.Delay = (from, to) => from % 2 == to % 2 ? 10 : 20;
        AssertSettled(cluster, [2, 3], within: 400);
    }

    [Fact]
    public void Unequal_links_and_disks_lead_to_no_timeout() => Assert.All(Enumerable.Range(1, 40), seed =>
    {
        var (cluster, random) = (WithoutTurns(3 + seed % 2 * 2), new SplitMix64((ulong)seed));
        int[] delays = [.. Enumerable.Range(0, 36).Select(_ => 10 * (int)(3 * random.NextUnit()))];
        (cluster.Delay, cluster.DiskDelay) = ((from, to) => delays[6 * from + to], node => delays[node]);
        cluster.Sever(1);
        cluster.Until(() => cluster.Views.Count > 1, within: 400);
    });

    // All followers canvass at the same moment.
    private static LinkedCores WithoutTurns(int members)
    {
        var cluster = new LinkedCores(members, change: LinkedCores.OfNode);
        for (var node = 2; node <= members; node++)
            cluster.RestartWith(node, change: options => options with { ElectionRankDelay = TimeSpan.Zero });
        cluster.Wait(1000);
        cluster.Delay = (_, _) => 10;
        return cluster;
    }

    private static void AssertSettled(LinkedCores cluster, int[] rivals, int within)
    {
        cluster.Sever(1);
        cluster.Until(() => rivals.All(n => cluster[n].Journal.Contains(new Promised(E(2), Node(n)))), within: 50);
        var isSettled = cluster.Reaches(() => cluster.Views.Count > 1, within);
        Script.Forbid("a split vote", !isSettled);
        Assert.Equal(2, cluster.Sequencer);
    }
}
