using System.Diagnostics;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Simulation;

/// <summary>A known mistake that was found.</summary>
/// <param name="Mistake">The mistake.</param>
/// <param name="Seed">The lowest seed that meets it.</param>
/// <param name="Property">The property that it breaks there.</param>
/// <param name="WithoutIt">What is wrong with the same seed without the mistake: null, or the proof is none.</param>
/// <param name="Elapsed">How long the search took.</param>
internal sealed record FoundMistake(
    InjectedBugs Mistake, int Seed, string Property, ViolationException? WithoutIt, TimeSpan Elapsed);

/// <summary>Puts each known mistake back, alone, and looks for the lowest seed that meets it. For a rare one, it
/// runs only the seeds in which that is likely.</summary>
internal static class MutationSearch
{
    /// <summary>A mistake that no seed up to this one meets is not found.</summary>
    public const int LastSeed = 5000;

    /// <summary>The bugs that only cost time within the bounds of the properties. Specs in simulated time find
    /// them.</summary>
    public static IReadOnlyList<InjectedBugs> OfTiming { get; } =
        [InjectedBugs.HoldUpIgnored, InjectedBugs.TurnsIgnored, InjectedBugs.OwnPauseIsSilence];

    public static IReadOnlyList<InjectedBugs> All { get; } =
        [.. Enum.GetValues<InjectedBugs>().Where(m => m != InjectedBugs.None).Except(OfTiming)];

    /// <returns>Null if no seed meets it.</returns>
    public static FoundMistake? Find(InjectedBugs mistake, int threads)
    {
        var watch = Stopwatch.StartNew();
        var lowest = Lowest(
            LastSeed, threads, seed => IsLikely(mistake, Scenario.Draw((ulong)seed)) ? Run(seed, mistake) : null);
        return lowest is var (seed, violation)
            ? new FoundMistake(mistake, seed, violation.Property, Run(seed, InjectedBugs.None), watch.Elapsed)
            : null;
    }

    public static ViolationException? Run(int seed, InjectedBugs mistake) =>
        SeedRunner.RunOne(Scenario.Draw((ulong)seed), mistake).Violation;

    /// <summary>The lowest seed of a run that finds something, whichever thread is the first to find one: seeds are
    /// begun in order, and all that are lower than one found are run to their end.</summary>
    public static (int Seed, T Found)? Lowest<T>(int last, int threads, Func<int, T?> run)
        where T : class
    {
        var gate = new Lock();
        var next = 1;
        (int Seed, T Found)? best = null;
        void Work()
        {
            while (true)
            {
                int seed;
                lock (gate)
                {
                    if (next > (best?.Seed ?? last)) return;
                    seed = next++;
                }

                if (run(seed) is not { } found) continue;
                lock (gate)
                {
                    if (best is null || seed < best.Value.Seed) best = (seed, found);
                }
            }
        }

        var workers = Enumerable.Range(0, threads).Select(_ => new Thread(Work)).ToList();
        workers.ForEach(w => w.Start());
        workers.ForEach(w => w.Join());
        return best;
    }

    private static bool IsLikely(InjectedBugs bug, Scenario run) => bug switch
    {
        InjectedBugs.RetryNotChecked or InjectedBugs.WatchOutlivesPermission => run.HasUsers,
        InjectedBugs.LearnerVotes or InjectedBugs.RemovedLeaseIgnored or InjectedBugs.HistoryTrimmedTooFar =>
            run.ChangesMembers,
        InjectedBugs.AmnesiaTrusted => IsFrequent(Faults.LostTail, run),
        InjectedBugs.OlderRunBelieved => IsFrequent(Faults.OldWords, run),
        InjectedBugs.NoWaitAfterSequencerEnded => IsFrequent(Faults.SequencerCrash, run),
        InjectedBugs.KeepAliveWithoutLease => run.Coordination.Leases
            && IsFrequent(Faults.Succession | Faults.Partition | Faults.Pause | Faults.MailboxStall, run),
        InjectedBugs.CampaignTimeFixed => run.LastingDelays.Sync > run.Options.Lease,
        InjectedBugs.LeaseTimeFixed => run.LastingDelays.RoundTrip > TimeSpan.Zero,
        InjectedBugs.ShortLeaseOutlastsGrantor => run.Options.ShortLease >= run.Options.Lease,
        InjectedBugs.RestCountsAsLease or InjectedBugs.RestNeverEnds => run.Options.RestInterval > TimeSpan.Zero,
        InjectedBugs.CheckpointBeforeJournal => run.MeanBetweenCheckpoints.TotalMilliseconds is > 0 and <= 500
            && (run.MaxDiskDelay.TotalMilliseconds > 5 || run.Faults.HasFlag(Faults.DiskStall))
            && IsFrequent(Faults.Crash | Faults.CrashMany | Faults.FailedWrite, run),
        InjectedBugs.InSyncCandidatesOnly => run.HasLastingFaults,
        _ => true,
    };

    // A run with few kinds of faults has many of each.
    private static bool IsFrequent(Faults faults, Scenario run) =>
        run.Nodes > 1 && (run.Faults & faults) != 0 && long.PopCount((long)run.Faults) <= 4;
}
