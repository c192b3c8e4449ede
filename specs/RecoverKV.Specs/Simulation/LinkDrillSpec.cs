using RecoverKV.Simulation;

namespace RecoverKV.Specs.Simulation;

/// <summary>Drills with a slow link that 0.6.0 fails.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class LinkDrillSpec
{
    [Theory]
    [InlineData(8, "Returning, Rate = 250000, Load = 5,")] // A transfer stops all writes.
    [InlineData(166, "Returning, Rate = 125000, Load = 0,")] // Repeated requests fill the link.
    [InlineData(75, "Returning, Rate = 125000, Load = 0.5,")] // Fetching does not count as progress.
    [InlineData(10, "Sequencer, Rate = 1000000, Load = 5,")] // The sequencer keeps its role.
    [InlineData(14, "Sequencer, Rate = 125000, Load = 2, ValueBytes = 250000")] // One write takes 8 s.
    [InlineData(3, "Follower, Rate = 1000000, Load = 2,")]
    [InlineData(1417, "Returning, Rate = 125000, Load = 0.8, ValueBytes = 100000")] // The link has no time to spare.
    [InlineData(6473, "Sequencer, Rate = 500000, Load = 5, ValueBytes = 1000000")] // Large values hide the link's rate.
    [InlineData(15049, "Returning, Rate = 125000, Load = 0.8, ValueBytes = 100000")] // A survey takes the spare time.
    [InlineData(15337, "Returning, Rate = 1000000, Load = 0.8")] // Fetches far above the gap take half of the link.
    [InlineData(15369, "Returning, Rate = 125000, Load = 5")] // The pause doubles although the peer has not paused.
    public void A_slow_link_costs_the_others_little(int seed, string plan)
    {
        var scenario = Scenario.Draw((ulong)seed) with { SkipsRun = true };
        Assert.Contains(plan, RecoverKV.Simulation.Cluster.LinkDrill.After(scenario).Links!.ToString());
        Assert.Null(SeedRunner.RunOne(scenario).Violation);
    }
}
