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
