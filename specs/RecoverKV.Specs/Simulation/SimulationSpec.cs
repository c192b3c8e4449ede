using RecoverKV.Simulation;

namespace RecoverKV.Specs.Simulation;

/// <summary>A fixed set of seeds; long runs are made with the program of RecoverKV.Simulation.</summary>
public class SimulationSpec
{
    private static SeedResult Run(ulong seed) => SeedRunner.RunOne(Scenario.Draw(seed, TimeSpan.FromSeconds(6)));

    [Theory]
    [InlineData(1)]
    [InlineData(21)]
    [InlineData(41)]
    [InlineData(61)]
    public void All_properties_hold_in_twenty_seeds_from(int first)
    {
        for (var seed = first; seed < first + 20; seed++)
        {
            var result = Run((ulong)seed);
            Assert.True(result.Violation is null,
                $"seed {seed}: {result.Violation}\n{string.Join('\n', result.LastEvents)}");
        }
    }

    /// <summary>At full length, as they were found.</summary>
    [Theory]
    [InlineData(67451)] // of the simulator: who is no member yet may drop what it fetches anew
    [InlineData(60908)] // R8: a member that promised a little too late, again and again
    [InlineData(51)] // R2, R10: a view was refused for what a peer's state had told of later ones
    [InlineData(108)] // R2, R10: nor could an election that needs a transfer end
    [InlineData(38437)] // R10: a state took the place of a log that had come further
    [InlineData(4006)] // R4, R13: a lease that was granted between two views of one sequencer expired at once
    [InlineData(17221)] // R1: the reply to a ping overtook others, and the measured delay expired
    [InlineData(12563)] // R2, R10: an election waited for a state transfer from the failed sequencer
    [InlineData(7209)] // R4, R9: a transaction that was sent again during its pause got an empty response
    [InlineData(3956)] // R4, R14: a watch of a future revision lost an earlier one to a compaction
    [InlineData(11118)] // of the simulator: the run ended while an observer was in the middle of a request
    [InlineData(1969)] // R8: a sequencer that kept pausing did not hand over
    [InlineData(9290)] // R2: every campaign chose a donor that only the candidate could reach
    public void Seeds_that_found_something_hold(int seed)
    {
        var result = SeedRunner.RunOne(Scenario.Draw((ulong)seed));
        Assert.True(
            result.Violation is null, $"seed {seed}: {result.Violation}\n{string.Join('\n', result.LastEvents)}");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(12)]
    public void The_same_seed_gives_the_same_trace(int seed)
    {
        StringWriter first = new(), second = new();
        var scenario = Scenario.Draw((ulong)seed, TimeSpan.FromSeconds(2));
        var result = SeedRunner.RunOne(scenario, trace: first);
        var again = SeedRunner.RunOne(scenario, trace: second);
        Assert.Equal(result.Hash, again.Hash);
        Assert.Equal(first.ToString(), second.ToString());
    }

    [Fact]
    public void Another_seed_gives_another_trace() => Assert.NotEqual(Run(1).Hash, Run(2).Hash);

    [Fact]
    public void The_seeds_meet_every_kind_of_fault_and_number_of_nodes()
    {
        var scenarios = Enumerable.Range(1, 80).Select(s => Scenario.Draw((ulong)s)).ToList();
        Assert.Equal([1, 3, 5], scenarios.Select(s => s.Nodes).Distinct().Order());
        Assert.Contains(
            scenarios, s => s.LateCopies == TimeSpan.FromMinutes(1) && s.Duplication > 0 && s.FaultsEnd > s.LateCopies);
        foreach (var fault in Enum.GetValues<Faults>().Where(f => f != Faults.None))
            Assert.Contains(scenarios, s => s.Faults.HasFlag(fault) && s.Nodes > 1);
    }
}
