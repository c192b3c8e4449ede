using RecoverKV.Chaos.Coordination;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Specs.Chaos;

/// <summary>Leases that end too early or too late are found, and locks that two have.</summary>
public sealed class HoldChecksSpec
{
    private const long Second = 1_000_000_000, TimeToLive = 3 * Second;

    private static readonly Hold Kept = new("lease", TimeToLive, SureUntil: 13 * Second, KeptUntil: 10 * Second);

    /// <summary>A write is acknowledged ten times a second, but for one time.</summary>
    private static ServedTimes Served(Func<double, string?>? leader = null, double pauseFrom = 0, double pauseTo = 0)
    {
        var times = Enumerable.Range(0, 400).Select(i => i / 10.0).ToList();
        return new ServedTimes(
            times.Select(t => new Sample(At(t), leader is not null && leader(t) is null
                ? []
                : [new NodeSample(leader?.Invoke(t) ?? "node1", NodeMode.Alive, 1, true, 1, 1, 1)])),
            times.Where(t => t <= pauseFrom || t >= pauseTo).Select(
                t => new HistoryEntry(1, At(t), At(t), Outcome.Applied, 1 + (long)(t * 10), [], [])));
    }

    private static long At(double seconds) => (long)(seconds * Second);

    private static List<string> Wrong(double end, ServedTimes served, Hold? hold = null) =>
        [.. HoldChecks.OfLeases([hold ?? Kept], new Dictionary<string, long> { ["lease"] = At(end) }, served)];

    [Fact]
    public void A_lease_that_ends_in_time_passes()
    {
        Assert.Empty(Wrong(13, Served()));
        Assert.Empty(Wrong(14.9, Served()));
    }

    [Fact]
    public void A_lease_that_ends_early_is_found()
    {
        Assert.Contains("before it may", Assert.Single(Wrong(12.9, Served())), StringComparison.Ordinal);
        // The nodes did not know it any more, whatever became of its key.
        Assert.Single(Wrong(13, Served(), Kept with { EndedAt = At(12.9) }));
    }

    [Fact]
    public void A_lease_that_ends_late_is_found_if_one_sequencer_led()
    {
        Assert.Contains("later than its time to live", Assert.Single(Wrong(15.2, Served())), StringComparison.Ordinal);
        Assert.Empty(Wrong(15.2, Served(t => t < 11 ? "node1" : "node2")));
        Assert.Empty(Wrong(15.2, Served(t => t is > 10.5 and < 11 ? null : "node1")));
        Assert.Empty(Wrong(15.2, Served(pauseFrom: 10.5, pauseTo: 11)));
        Assert.Single(Wrong(18, Served(t => t < 11 ? "node1" : "node2")));
    }

    [Fact]
    public void A_lease_that_is_still_kept_alive_may_last() => Assert.Empty(
        Wrong(39, Served(), Kept with { KeptUntil = 0 }));

    private static Hold Lock(long token, double since, double until) => new(
        $"lock/{token}/{since}", TimeToLive, At(until), At(until), token, At(since));

    [Fact]
    public void Locks_that_one_has_after_the_other_pass() => Assert.Empty(
        HoldChecks.OfLocks([Lock(5, 1, 2), Lock(9, 3, 4), Lock(7, 2, 3)]));

    [Fact]
    public void Two_who_have_a_lock_at_once_are_found() => Assert.Single(
        HoldChecks.OfLocks([Lock(5, 1, 2), Lock(7, 1.9, 3)]));

    [Fact]
    public void A_token_that_falls_is_found() => Assert.Single(HoldChecks.OfLocks([Lock(7, 1, 2), Lock(5, 3, 4)]));

    [Fact]
    public void A_token_of_two_is_found() => Assert.Contains(
        "the same fencing token 5", Assert.Single(HoldChecks.OfLocks([Lock(5, 1, 2), Lock(5, 3, 4)])),
        StringComparison.Ordinal);

    [Fact]
    public void A_lock_that_stays_though_nobody_keeps_it_alive_is_found()
    {
        Hold[] holds = [Lock(5, 1, 2), Lock(7, 10, 11)];
        Assert.Single(HoldChecks.OfFreeLocks(holds, [], Served()));
        // Who waited and was killed at 4 had a lease until 7.
        Assert.Empty(HoldChecks.OfFreeLocks(holds, [At(4)], Served()));
        Assert.Empty(HoldChecks.OfFreeLocks(holds, [], Served(t => t < 4 ? "node1" : "node2")));
    }
}
