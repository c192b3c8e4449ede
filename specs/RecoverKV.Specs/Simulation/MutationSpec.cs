using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation;

namespace RecoverKV.Specs.Simulation;

/// <summary>
/// The simulator finds every known mistake: each with a seed that meets it and the property that fails there.
/// The table is made by <see cref="MutationReport.Command"/>; changes of core or simulator move the seeds.
/// </summary>
public class MutationSpec
{
    public static TheoryData<string, int, string> Found { get; } = new()
    {
        { nameof(InjectedBugs.NoLeaseCheck), 1, "Leases end before others commit" },
        { nameof(InjectedBugs.LeaseFromArrival), 15, "Leases end before others commit" },
        { nameof(InjectedBugs.NoEpochGate), 54, "Committed prefixes are equal" },
        { nameof(InjectedBugs.VotesForgotten), 46, "Only a damaged disk is given up" },
        { nameof(InjectedBugs.AcknowledgeBeforeDurable), 1, "In-sync members hold what is committed" },
        { nameof(InjectedBugs.PendingReadsServed), 1, "Reads see what was answered before" },
        { nameof(InjectedBugs.OrphansKept), 4, "Committed prefixes are equal" },
        { nameof(InjectedBugs.OrphanAcknowledged), 266, "Only a damaged disk is given up" },
        { nameof(InjectedBugs.LateSynchronization), 80, "In-sync members hold what is committed" },
        { nameof(InjectedBugs.ShrinkWithoutMajority), 1, "In-sync is a majority of the members" },
        { nameof(InjectedBugs.NoWaitForLease), 1, "Reads see what was answered before" },
        { nameof(InjectedBugs.SessionsNotReplicated), 1, "Equal uids, equal states" },
        { nameof(InjectedBugs.AmnesiaTrusted), 496, "A committed entry is never dropped" },
        { nameof(InjectedBugs.HealBeyondCommitted), 4, "A committed entry is never dropped" },
        { nameof(InjectedBugs.PromiseUnderLease), 12, "Leases end before others commit" },
        { nameof(InjectedBugs.AnyClusterTrusted), 40, "Stores stay apart" },
        { nameof(InjectedBugs.LeaseOfEachNode), 6, "Any majority serves" },
        { nameof(InjectedBugs.OlderRunBelieved), 1417, "Leases end before others commit" },
        { nameof(InjectedBugs.HistoryTrimmedTooFar), 238, "Committed prefixes are equal" },
        { nameof(InjectedBugs.SlowMemberKept), 309, "Slow members do not stay in-sync" },
        { nameof(InjectedBugs.LossIgnored), 28, "Journal numbers" },
        { nameof(InjectedBugs.CaptureMovesOn), 3, "Checkpoints are whole" },
        { nameof(InjectedBugs.SessionOrderLost), 29, "Equal uids, equal states" },
        { nameof(InjectedBugs.CheckpointBeforeJournal), 219, "Any majority serves" },
        { nameof(InjectedBugs.CheckpointCommitsEarly), 266, "Replay gives back the durable state" },
        { nameof(InjectedBugs.CompactedTooFar), 3, "What is needed is kept" },
        { nameof(InjectedBugs.TransferWithoutTail), 3, "Replay gives back the durable state" },
        { nameof(InjectedBugs.QuotaIgnored), 8, "The quota is kept" },
        { nameof(InjectedBugs.LeaseTimesKept), 31, "Leases last" },
        { nameof(InjectedBugs.KeepAliveWithoutLease), 73, "Leases last" },
        { nameof(InjectedBugs.EndingKeptAlive), 115, "Leases last" },
        { nameof(InjectedBugs.EndOfAnotherLease), 65, "A request takes effect at most once" },
        { nameof(InjectedBugs.KeysOutliveLease), 2, "Replicas have the same history" },
        { nameof(InjectedBugs.EndedLeasesKept), 7, "Checkpoints are whole" },
        { nameof(InjectedBugs.CompactedOutOfOrder), 1, "Replicas have the same history" },
        { nameof(InjectedBugs.PagesMoveOn), 11, "Scans see what was answered before" },
        { nameof(InjectedBugs.RetryReadsAnew), 2, "Transactions are answered truly" },
        { nameof(InjectedBugs.WatchWithoutWait), 2, "Watches tell of every change" },
        { nameof(InjectedBugs.WatchBeginsLate), 1, "Watches tell of every change" },
        { nameof(InjectedBugs.EndedWatchBegins), 2, "Watches tell of every change" },
        { nameof(InjectedBugs.TakesSomeChanges), 1, "Watches tell of every change" },
        { nameof(InjectedBugs.TornRevision), 1, "Watches tell of every change" },
        { nameof(InjectedBugs.ProgressOfLate), 1, "Watches tell of every change" },
        { nameof(InjectedBugs.WatchesLeftBehind), 13, "Who watches is not left behind" },
        { nameof(InjectedBugs.SilentBeforeStart), 79, "Leases end before others commit" },
        { nameof(InjectedBugs.PartialDeleteVisible), 11, "Reads see what was answered before" },
        { nameof(InjectedBugs.LeaseAgesIgnored), 7, "Leases expire in time" },
        { nameof(InjectedBugs.RenewalNotLogged), 31, "Leases expire in time" },
        { nameof(InjectedBugs.NoWaitAfterSequencerEnded), 199, "Leases end before others commit" },
        { nameof(InjectedBugs.OwnSequencerNotFenced), 90, "Committed prefixes are equal" },
        { nameof(InjectedBugs.LeaseAnswerBeforeCommit), 54, "Answers about leases are true" },
        { nameof(InjectedBugs.OneMajorityOnly), 30, "Members change with both majorities" },
        { nameof(InjectedBugs.LearnerVotes), 46, "Leases end before others commit" },
        { nameof(InjectedBugs.RemovedLeaseIgnored), 1342, "Leases end before others commit" },
        { nameof(InjectedBugs.OldViewReplayed), 30, "One view per epoch" },
        { nameof(InjectedBugs.WatchOutlivesPermission), 52, "Users see only what they may read" },
        { nameof(InjectedBugs.SessionOwnerIgnored), 4, "Users see only what they may read" },
        { nameof(InjectedBugs.RetryNotChecked), 19, "Users see only what they may read" },
        { nameof(InjectedBugs.RevocationNotAwaited), 4, "Users see only what they may read" },
        { nameof(InjectedBugs.InSyncCandidatesOnly), 196, "Any majority serves" },
        { nameof(InjectedBugs.ReadIndexNotAwaited), 1, "Reads see what was answered before" },
        { nameof(InjectedBugs.EarlierReadIndexUsed), 123, "Reads see what was answered before" },
        { nameof(InjectedBugs.SlowSequencerKept), 47, "Slow members do not stay in-sync" },
        { nameof(InjectedBugs.ForwardedTwice), 16, "A request takes effect at most once" },
        { nameof(InjectedBugs.ForwardedNotAwaited), 16, "A node has applied what it answers" },
        { nameof(InjectedBugs.ForwardedAsOther), 19, "A write has its caller's rights" },
        { nameof(InjectedBugs.ShortLeaseNeverEnds), 29, "Leases end before others commit" },
        { nameof(InjectedBugs.ShortLeaseOutlastsGrantor), 4248, "Leases end before others commit" },
        { nameof(InjectedBugs.ShortLeaseNotAwaited), 29, "Leases end before others commit" },
        { nameof(InjectedBugs.LongLeaseNotAwaited), 1, "Leases end before others commit" },
        { nameof(InjectedBugs.CampaignTimeFixed), 6, "Any majority serves" },
        { nameof(InjectedBugs.LeaseTimeFixed), 6, "Any majority serves" },
        { nameof(InjectedBugs.RestCountsAsLease), 317, "Leases end before others commit" },
        { nameof(InjectedBugs.RestNeverEnds), 138, "Any majority serves" },
    };

    [Theory]
    [MemberData(nameof(Found))]
    public void A_known_mistake_is_found(string mistake, int seed, string property)
    {
        var violation = MutationSearch.Run(seed, Enum.Parse<InjectedBugs>(mistake));
        Assert.True(violation?.Property == property,
            $"with {mistake}, seed {seed} does not break \"{property}\", but: {violation?.Message ?? "nothing"}\n"
            + $"If core or simulator changed since, the seeds have moved: run\n  {MutationReport.Command}\n"
            + $"and put the lines that it prints into the table of {MutationReport.Spec}.");

        var without = MutationSearch.Run(seed, InjectedBugs.None);
        Assert.True(without is null, $"without {mistake}, seed {seed} breaks a property, too: {without}");
    }

    [Fact]
    public void Every_known_mistake_is_in_the_table_with_a_seed_within_the_limit()
    {
        var rows = ((IEnumerable<object[]>)Found).ToList();
        Assert.Equal(MutationSearch.All.Select(m => m.ToString()), rows.Select(r => (string)r[0]));
        Assert.All(rows, r => Assert.InRange((int)r[1], 1, MutationSearch.LastSeed));
        Assert.Equal(5000, MutationSearch.LastSeed);
        Assert.True(rows.Count >= 12);
    }

    [Fact]
    public void The_lowest_seed_is_found_whichever_is_found_first()
    {
        using var later = new ManualResetEventSlim();
        var found = MutationSearch.Lowest(100, threads: 2, seed =>
        {
            if (seed == 5) later.Wait(TimeSpan.FromMinutes(1));
            if (seed == 7) later.Set();
            return seed is 5 or 7 or 9 ? $"at {seed}" : null;
        });
        Assert.Equal((5, "at 5"), found);
        Assert.Null(MutationSearch.Lowest(4, threads: 2, seed => seed == 5 ? "beyond the limit" : null));
    }

    [Fact]
    public void What_was_found_is_printed_as_a_line_of_the_table()
    {
        var found = new FoundMistake(InjectedBugs.NoEpochGate, 6, "Liveness", null, TimeSpan.FromSeconds(2));
        Assert.Equal("        { nameof(InjectedBugs.NoEpochGate), 6, \"Liveness\" },", MutationReport.SpecLine(found));
    }

    [Fact]
    public void The_report_tells_what_was_not_found_and_what_is_no_proof()
    {
        var found = new FoundMistake(InjectedBugs.NoEpochGate, 6, "Liveness", null, TimeSpan.FromSeconds(2.34));
        var noProof = found with { WithoutIt = new ViolationException("Answers", "wrong") };
        var text = MutationReport.Text(
            [(InjectedBugs.NoEpochGate, found), (InjectedBugs.OrphansKept, null), (InjectedBugs.NoLeaseCheck, noProof)],
            threads: 2);
        Assert.Contains("**1 of 3 found**", text, StringComparison.Ordinal);
        Assert.Contains("| NoEpochGate | 6 | Liveness | 2.3 s |", text, StringComparison.Ordinal);
        Assert.Contains("| OrphansKept | none | | |", text, StringComparison.Ordinal);
        Assert.Contains(
            "| NoLeaseCheck | 6 | NO PROOF: also fails without the bug: Answers | 2.3 s |",
            text, StringComparison.Ordinal);
    }
}
