using RecoverKV.PoolSimulation;

namespace RecoverKV.Specs.Spaces;

public sealed class PoolSimulationSpec
{
    [Fact]
    public void Three_hundred_bad_days_violate_no_property_and_reach_every_situation()
    {
        HashSet<string> reached = [];
        for (var seed = 1UL; seed <= 300; seed++)
        {
            var world = new World(seed).Run();
            Assert.True(world.Violations.Count == 0, $"--trace {seed}: {string.Join("; ", world.Violations)}");
            reached.UnionWith(world.Marks);
        }

        string[] commands = ["Create", "BeginReplace", "FinishRestore", "Delete", "Undo", "Rescue", "Adopt", "Vacate"];
        string[] situations =
        [
            .. commands.SelectMany(name => new[] { $"{name} Done", $"{name} Refused", $"{name} interrupted" }),
            "Undo owed", "BeginReplace owed", "kept data expired", "kept data gave way", "second restore",
            "revisions repeated", "member removed",
        ];
        Assert.Empty(situations.Except(reached));
    }

    [Theory]
    [InlineData(4998, "a removed node reports a stale replica during the undo")]
    [InlineData(7974, "the record of an unfinished space names more nodes than its view")]
    public void An_undo_that_loses_no_write_is_not_refused(ulong seed, string situation)
    {
        var world = new World(seed).Run();

        Assert.Contains("Undo owed", world.Marks);
        Assert.True(world.Violations.Count == 0, $"{situation}: {string.Join("; ", world.Violations)}");
    }

    [Fact]
    public void A_seed_has_the_same_trace_in_each_run()
    {
        for (var seed = 1UL; seed <= 10; seed++) Assert.Equal(Trace(seed), Trace(seed));

        static string Trace(ulong seed)
        {
            using var trace = new StringWriter();
            new World(seed, trace).Run();
            Assert.Contains("> ", trace.ToString());
            return trace.ToString();
        }
    }
}
