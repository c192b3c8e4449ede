using System.Globalization;
using RecoverKV.Chaos.Faults;
using RecoverKV.Chaos.History;

namespace RecoverKV.Chaos.Coordination;

/// <summary>What watchers, lease holders and lock users of a run came to.</summary>
internal sealed record CoordinationResult
{
    public required IReadOnlyList<string> Violations { get; init; }

    /// <summary>Changes that watchers were told.</summary>
    public required long Events { get; init; }

    /// <summary>Those of them that went through etcd's API.</summary>
    public required long EtcdEvents { get; init; }

    /// <summary>How often a watcher was told that history does not reach back to where it was.</summary>
    public required int Compacted { get; init; }

    /// <summary>Leases that were kept alive for a while, those of locks included.</summary>
    public required int Leases { get; init; }

    /// <summary>The most that one ended later than its time to live, in nanoseconds: see
    /// <see cref="HoldChecks.LatenessOf"/>.</summary>
    public required long Latest { get; init; }

    /// <summary>How often the lock was had.</summary>
    public required int Locks { get; init; }

    /// <summary>For how long nobody had it at most, in nanoseconds: see <see cref="HoldChecks.LongestFree"/>.</summary>
    public required long LongestFree { get; init; }

    /// <summary>Lock users that were killed.</summary>
    public required int Killed { get; init; }

    /// <summary>Checks all that was seen.</summary>
    /// <param name="watches">What watchers were told.</param>
    /// <param name="holds">What lease holders and lock users know.</param>
    /// <param name="kills">When lock users were killed.</param>
    /// <param name="served">When the store could end leases.</param>
    /// <param name="history">What the load saw.</param>
    /// <param name="dump">The values of the load's keys at the end.</param>
    /// <param name="faults">What was done to the store.</param>
    /// <param name="historyTime">For how long history is kept at least, while no disk is full.</param>
    public static CoordinationResult Of(
        IReadOnlyList<WatchCheck> watches, IReadOnlyList<Hold> holds, IReadOnlyList<long> kills, ServedTimes served,
        IReadOnlyCollection<HistoryEntry> history, IReadOnlyDictionary<int, long> dump,
        IReadOnlyList<FaultRecord> faults, TimeSpan historyTime)
    {
        // When the first one was told.
        var ended = watches.SelectMany(w => w.Ended).GroupBy(e => e.Key)
            .ToDictionary(g => g.Key, g => g.Min(e => e.Value));
        return new CoordinationResult
        {
            Violations =
            [
                .. watches.SelectMany((w, i) => WrongOf(w, history, dump, faults, historyTime).Take(10).Select(
                    what => string.Create(CultureInfo.InvariantCulture, $"watcher {i} {what}"))),
                .. HoldChecks.OfLeases(holds, ended, served).Take(10),
                .. HoldChecks.OfLocks(holds).Take(10),
                .. HoldChecks.OfFreeLocks(holds, kills, served),
            ],
            Events = watches.Sum(w => (long)w.Times.Count),
            EtcdEvents = watches.Skip(Companions.Watchers).Sum(w => (long)w.Times.Count),
            Compacted = watches.Sum(w => w.Compacted.Count),
            Leases = holds.Count,
            Latest = holds.Select(h => HoldChecks.LatenessOf(h, ended, served)).DefaultIfEmpty().Max(),
            Locks = holds.Count(h => h.Token > 0),
            LongestFree = HoldChecks.LongestFree(holds, kills, served),
            Killed = kills.Count,
        };
    }

    private static IEnumerable<string> WrongOf(
        WatchCheck watch, IReadOnlyCollection<HistoryEntry> history, IReadOnlyDictionary<int, long> dump,
        IReadOnlyList<FaultRecord> faults, TimeSpan historyTime) =>
        watch.Wrong.Concat(watch.Missing(history)).Concat(watch.Differences(dump)).Concat(
            watch.Compacted.Where(c => !MayCompact(Since(c.From, history), c.At, faults, historyTime))
                .Select(c => string.Create(
                CultureInfo.InvariantCulture,
                $"was told that history begins with revision {c.To} when it was at {c.From}, and nothing has cut it")));

    /// <summary>When a watcher fell behind that was not told of a revision, as far as acknowledged writes
    /// show.</summary>
    private static long Since(long revision, IEnumerable<HistoryEntry> history) =>
        history.Where(h => h.Revision >= revision).Select(h => h.Return).DefaultIfEmpty(long.MaxValue).Min();

    /// <summary>All history is given up for a full disk, and what is old. A disk counts as full until a second after it
    /// has refused a write.</summary>
    private static bool MayCompact(long since, long at, IEnumerable<FaultRecord> faults, TimeSpan historyTime) =>
        at - since >= historyTime.TotalNanoseconds
        || faults.Any(f => f.Kinds.Any(k => k is FaultKind.FullDisk or FaultKind.FullDisks)
            && f.Injected <= at && Math.Max(f.Well, f.Healed + 1_500_000_000) >= since);
}
