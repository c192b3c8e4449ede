using System.Diagnostics;
using RecoverKV.Simulation.Bugs;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation;

/// <summary>A known mistake that was found.</summary>
/// <param name="Mistake">The mistake.</param>
/// <param name="Seed">The lowest seed that meets it.</param>
/// <param name="Runs">How many likely seeds there are up to that one.</param>
/// <param name="Property">The property that it breaks there.</param>
/// <param name="WithoutIt">What is wrong with the same seed without the mistake: null, or the proof is none.</param>
/// <param name="Elapsed">How long the search took.</param>
internal sealed record FoundMistake(
    InjectedBugs Mistake, int Seed, int Runs, string Property, ViolationException? WithoutIt, TimeSpan Elapsed);

/// <summary>Injects one bug, and looks for the lowest seed that finds it. It runs only the seeds in which that is
/// likely.</summary>
internal static class MutationSearch
{
    /// <summary>The search gives up after this many runs. A bug that shows in one run of 25 escapes them with a
    /// probability of one in 700 million.</summary>
    public const int MaxRuns = 500;

    // Ends the search if no scenario is likely any more.
    private const int LastSeed = 100_000;

    /// <summary>The bugs that a search finds within about 25 runs. Each rarer one has a script in the specs.</summary>
    public static IReadOnlyList<InjectedBugs> Common { get; } =
    [
        InjectedBugs.NoLeaseCheck,
        InjectedBugs.AcknowledgeBeforeDurable,
        InjectedBugs.PendingReadsServed,
        InjectedBugs.OrphansKept,
        InjectedBugs.ShrinkWithoutMajority,
        InjectedBugs.NoWaitForLease,
        InjectedBugs.SessionsNotReplicated,
        InjectedBugs.ForgottenRunsAgain,
        InjectedBugs.DroppedVersionsNotCounted,
        InjectedBugs.HealBeyondCommitted,
        InjectedBugs.AnyClusterTrusted,
        InjectedBugs.LossIgnored,
        InjectedBugs.CaptureMovesOn,
        InjectedBugs.DeletedKeyLost,
        InjectedBugs.SessionOrderLost,
        InjectedBugs.CompactedTooFar,
        InjectedBugs.TransferWithoutTail,
        InjectedBugs.QuotaIgnored,
        InjectedBugs.ReadModeIgnored,
        InjectedBugs.LeaseTimeStretched,
        InjectedBugs.KeysOutliveLease,
        InjectedBugs.CompactedOutOfOrder,
        InjectedBugs.PagesMoveOn,
        InjectedBugs.RetryReadsAnew,
        InjectedBugs.WatchWithoutWait,
        InjectedBugs.WatchBeginsLate,
        InjectedBugs.EndedWatchBegins,
        InjectedBugs.TakesSomeChanges,
        InjectedBugs.TornRevision,
        InjectedBugs.ProgressOfLate,
        InjectedBugs.WatchesLeftBehind,
        InjectedBugs.PartialDeleteVisible,
        InjectedBugs.LeaseAgesIgnored,
        InjectedBugs.OneMajorityOnly,
        InjectedBugs.LearnerVotes,
        InjectedBugs.OldViewReplayed,
        InjectedBugs.WatchOutlivesPermission,
        InjectedBugs.SessionOwnerIgnored,
        InjectedBugs.RetryNotChecked,
        InjectedBugs.RevocationNotAwaited,
        InjectedBugs.ReadIndexNotAwaited,
        InjectedBugs.ForwardedTwice,
        InjectedBugs.ForwardedNotAwaited,
        InjectedBugs.ForwardedAsOther,
        InjectedBugs.CampaignTimeFixed,
        InjectedBugs.PatienceFixed,
        InjectedBugs.LeaseForgottenInRestart,
        InjectedBugs.MinorityGrantsLease,
        InjectedBugs.RivalIgnored,
        InjectedBugs.DisconnectionIgnored,
        InjectedBugs.HeardSequencerDeposed,
        InjectedBugs.ResetsTrusted,
        InjectedBugs.LatenessIgnored,
        InjectedBugs.LiveNodeSuspected,
        InjectedBugs.RequestedWhileArriving,
        InjectedBugs.SlowSequencerStays,
    ];

    /// <returns>Null if no seed meets it.</returns>
    public static FoundMistake? Find(InjectedBugs mistake, int threads)
    {
        var watch = Stopwatch.StartNew();
        var seeds = Enumerable.Range(1, LastSeed).Where(seed => IsLikely(mistake, Scenario.Draw((ulong)seed)))
            .Take(MaxRuns).ToArray();
        if (Lowest(seeds.Length, threads, run => Run(seeds[run - 1], mistake)) is not var (runs, violation))
            return null;
        var found = seeds[runs - 1];
        return new FoundMistake(mistake, found, runs, violation.Property, Run(found, InjectedBugs.None), watch.Elapsed);

        ViolationException? Run(int seed, InjectedBugs bug)
        {
            var run = Scenario.Draw((ulong)seed);
            run = NeedsLinks(mistake) ? run with { SkipsRun = true } : run with { Drill = DrillFor(mistake) };
            return SeedRunner.RunOne(run, bug).Violation;
        }
    }

    private static bool NeedsLinks(InjectedBugs bug) =>
        bug is InjectedBugs.RequestedWhileArriving or InjectedBugs.SlowSequencerStays;

    // A drill must not find a bug of safety by the time that it costs.
    private static Drill? DrillFor(InjectedBugs bug) => bug switch
    {
        InjectedBugs.RivalIgnored => Drill.Rivals,
        InjectedBugs.DisconnectionIgnored => Drill.Crash,
        InjectedBugs.HeardSequencerDeposed => Drill.BadLink,
        InjectedBugs.ResetsTrusted => Drill.Resets,
        InjectedBugs.LatenessIgnored => Drill.Overload,
        InjectedBugs.LiveNodeSuspected => Drill.Hang,
        _ => null,
    };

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
        InjectedBugs.RetryNotChecked or InjectedBugs.WatchOutlivesPermission or InjectedBugs.SessionOwnerIgnored
            or InjectedBugs.RevocationNotAwaited => run.HasUsers,
        InjectedBugs.ForwardedTwice or InjectedBugs.ForwardedNotAwaited => run.HasFronts,
        InjectedBugs.ForwardedAsOther => run.HasFronts && run.HasUsers,
        InjectedBugs.LearnerVotes => IsFrequent(Faults.Membership, run) && run.MeanBetweenFaults.TotalSeconds < 1,
        InjectedBugs.OneMajorityOnly or InjectedBugs.OldViewReplayed => run.ChangesMembers,
        InjectedBugs.AnyClusterTrusted => IsFrequent(Faults.OtherFolder, run),
        InjectedBugs.LossIgnored => IsFrequent(Faults.LostTail, run),
        InjectedBugs.SessionOrderLost =>
            run.Options.Sessions.Sessions < run.Clients && run.MeanBetweenCheckpoints > TimeSpan.Zero,
        InjectedBugs.ForgottenRunsAgain or InjectedBugs.DroppedVersionsNotCounted => run.IsShortOfResults,
        InjectedBugs.QuotaIgnored => run.Options.MemoryQuota < long.MaxValue,
        InjectedBugs.PartialDeleteVisible => run.Options.DeletesPerStep < run.Keys,
        InjectedBugs.LeaseAgesIgnored => run.Coordination.Leases && !run.HasWildClocks,
        InjectedBugs.NoLeaseCheck or InjectedBugs.NoWaitForLease or InjectedBugs.MinorityGrantsLease =>
            run.MajorityReaders < 1,
        InjectedBugs.ReadModeIgnored => run.HasWildClocks,
        InjectedBugs.LeaseTimeStretched => run.LastingDelays.Pause > run.Options.Lease,
        InjectedBugs.CampaignTimeFixed => run.LastingDelays.Sync > run.Options.Lease,
        InjectedBugs.PatienceFixed => run.LastingDelays.RoundTrip > TimeSpan.Zero,
        InjectedBugs.LeaseForgottenInRestart =>
            IsFrequent(Faults.Reset, run) && run.MajorityReaders < 1 && run.Options.ShortLease >= run.Options.Lease / 2,
        InjectedBugs.RequestedWhileArriving =>
            LinkDrill.After(run).Links is { CarriesWrites: true } plan && plan.ValueBytes > plan.Rate,
        InjectedBugs.SlowSequencerStays =>
            LinkDrill.After(run) is { HasDataConnections: true, Links.Whose: SlowLink.Sequencer },
        _ => DrillFor(bug) is not { } drill || (drill == run.Drill && !run.HasLinkDrill),
    };

    // A run with few kinds of faults has many of each.
    private static bool IsFrequent(Faults faults, Scenario run) =>
        run.Nodes > 1 && (run.Faults & faults) != 0 && long.PopCount((long)run.Faults) <= 4;
}
