using RecoverKV.Simulation;
using RecoverKV.Simulation.Bugs;

namespace RecoverKV.Specs.Simulation;

/// <summary>The search for a seed that finds an injected bug, and its report.</summary>
public class MutationSpec
{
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
    public void The_report_tells_what_was_not_found_and_what_is_no_proof()
    {
        var found = new FoundMistake(InjectedBugs.NoEpochGate, 6, 3, "Liveness", null, TimeSpan.FromSeconds(2.34));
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
