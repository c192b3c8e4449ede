using RecoverKV.Chaos;
using RecoverKV.Chaos.Etcd;
using RecoverKV.Chaos.Spaces;

namespace RecoverKV.Specs.Chaos;

public sealed class RunOutcomeSpec
{
    [Theory]
    [InlineData(0, true, "no violation", 0)]
    [InlineData(0, false, "undecided: the linearizability checker gave up", 3)]
    [InlineData(2, true, "2 violations", 1)]
    [InlineData(2, false, "2 violations", 1)]
    public void A_run_passes_only_if_its_history_was_decided(int violations, bool isDecided, string text, int exitCode)
    {
        var result = new ChaosResult
        {
            Violations = [.. Enumerable.Repeat("wrong", violations)],
            Decided = isDecided,
            Began = DateTime.UnixEpoch,
            Took = TimeSpan.FromMinutes(1),
            Network = "loopback",
            Kinds = [],
            History = [],
            Faults = [],
            ReadBacks = ReadBackCheck.Of([], []),
            Compared = 0,
            FoldersMoved = 0,
            Starts = 0,
            Checkpoints = 0,
            Transfers = 0,
            Coordination = null,
        };

        var report = ChaosReport.Text(new ChaosOptions { Nodes = 3, Time = result.Took }, result);

        Assert.Contains($"| Outcome | **{text}** |", report, StringComparison.Ordinal);
        Assert.Equal((exitCode, exitCode == 0), (result.Outcome.ExitCode, result.Outcome.HasPassed));
    }

    [Fact]
    public void One_undecided_history_leaves_a_run_of_key_spaces_undecided()
    {
        var findings = new Findings(TextWriter.Null);
        findings.CountHistory(isDecided: true);
        Assert.True(findings.Outcome.HasPassed);

        findings.CountHistory(isDecided: false);
        findings.CountHistory(isDecided: true);
        Assert.Equal(new RunOutcome(0, IsDecided: false), findings.Outcome);
    }
}
