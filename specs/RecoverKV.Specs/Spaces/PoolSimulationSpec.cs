using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.PoolSimulation;
using RecoverKV.Server.Spaces.Planning;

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
            "name used again", "member removed", "eviction announced", "own eviction announced", "undo lacks disk",
        ];
        Assert.Empty(situations.Except(reached));
    }

    [Theory]
    [InlineData(RoomProperty.Real)]
    [InlineData(RoomProperty.Undo)]
    [InlineData(RoomProperty.Announced)]
    public void Early_eviction_is_found(string property) => Assert.Contains(
        Enumerable.Range(1, 500),
        half => new World(2 * (ulong)half) { EvictsEarly = true }.Run().Violations.ContainsKey(property));

    [Fact]
    public void A_vacated_spare_stays_clear_when_the_controller_returns_from_an_outage() =>
        Assert.Empty(new World(1723).Run().Violations);

    [Fact]
    public void A_plan_counts_a_space_that_runs_again_when_its_replacement_fails() =>
        Assert.Empty(new World(3206).Run().Violations);

    [Fact]
    public void An_undo_evicts_nothing_where_a_move_has_left_files_of_its_source() =>
        Assert.Empty(new World(4186).Run().Violations);

    [Theory]
    [InlineData("n1", true)]
    [InlineData("n2", false)]
    public void Only_the_absence_of_a_spare_itself_ends_its_vacating(string absent, bool staysVacated)
    {
        var world = Enumerable.Range(1, 100).Select(seed => new World((ulong)seed))
            .First(one => one is { Members.Length: 1, Machines.Length: 2 });
        var client = new PoolClient(world);

        world.Run(async () =>
        {
            await client.SendAsync(client.New(PoolAction.Vacate) with { Nodes = ["n2"], IsLasting = true });
            world["n2"].IsCutOff = true;
            await world.Process.DelayAsync(7);
            Assert.True(IsVacated());
            (world["n2"].IsCutOff, world[absent].IsCutOff) = (false, true);
            await world.Process.DelayAsync(40);
            (world["n1"].IsCutOff, world["n2"].IsCutOff) = (false, true);
            await world.Process.DelayAsync(7);
        });

        Assert.Empty(world.Violations);
        Assert.Equal(staysVacated, IsVacated());

        bool IsVacated() => world["n1"].Node!.Catalogue.Current.Nodes["n2"].IsVacated;
    }

    [Fact]
    public void A_plan_counts_a_backup_that_is_still_being_uploaded()
    {
        var report = new NodeReport(0, "", 1L << 40, 0, [], []) { Free = new(1 << 30, 1 << 30) };
        var node = new SurveyedNode(new("n1", "n1:1", ""), true, report);
        var restore = new PoolCommand.BeginRestore("a");
        var changes = Plans.Of(new(Catalogue.Empty, [node]), restore with { FileBytes = 10 << 20 }).Changes;

        var catalogue = Catalogue.Empty.With(Catalogue.Empty.Next(Guid.NewGuid(), changes));

        Assert.Equal(21 << 20, new DiskForecast(new(catalogue, [node])).MissingOn("n1"));
    }

    [Fact]
    public void The_plan_of_an_undo_does_not_count_on_empty_directories()
    {
        var space = new SpaceRecord(Guid.NewGuid(), "a", SpacePhase.Open, 0, ["n1", "n2", "n3"]);
        var store = new KeptStore(space, StoreState.Deleted, default, DateTimeOffset.MaxValue);
        var kept = space.Delete() with { Kept = store with { Figures = new(1, 1, 1, 10_000_000) } };
        var report = new NodeReport(0, "", 0, 0, [], []) { Free = new(1 << 30, 0, 35_000_000, 1 << 30) };
        var nodes = space.Nodes.Select(node => new SurveyedNode(
            new(node, $"{node}:1", ""), true,
            report with { Orphans = [new(kept, false, node == "n1" ? 20_000_000 : 100_000)] }));
        var survey = new PoolSurvey(Catalogue.Empty, [.. nodes]);
        var undo = new PoolCommand.Undo("a");

        var plan = Revival.Begin(survey, undo).Plan(survey, undo);

        Assert.Contains("only 1 of the 3", plan.Space.Warnings![0]);
        Assert.Equal(space.Id, Assert.Single(plan.Disk.Evicted).Id);
    }

    [Fact]
    public void An_undo_from_an_intact_majority_goes_on_when_the_third_node_returns()
    {
        var world = Enumerable.Range(1, 100).Select(seed => new World((ulong)seed))
            .First(one => one is { Members.Length: 3, Machines.Length: 3 });
        var client = new PoolClient(world);

        world.Run(async () =>
        {
            await client.RestoreAsync(New(PoolAction.BeginRestore), new StoreFigures(1, 1, Keys: 10_000));
            var deletion = client.New(PoolAction.Delete, "a");
            world.Data.Announce(deletion, world.Groups.Values.Single(), world.Now);
            await client.SendAsync(deletion);
            var away = world.Machines.First(machine => machine != world.Root.Leader);
            away.Kill();
            var undo = client.SendAsync(New(PoolAction.Undo));
            await world.Process.DelayAsync(4);
            Assert.Equal(away.Name, world.Root.Records.Values.Single(one => one.Source != Guid.Empty).Nodes[2]);
            Assert.False(undo.IsCompleted);
            away.Start();
            Assert.Equal(PoolStatus.Done, (await undo)?.Status);
        });

        Assert.Empty(world.Violations);

        PoolWire New(PoolAction action) => client.New(action, "a") with { SpaceId = world.Random.Guid() };
    }

    [Fact]
    public void An_undo_that_displaces_nothing_leaves_it_to_the_files_whether_a_majority_is_present()
    {
        var space = new SpaceRecord(Guid.NewGuid(), "a", SpacePhase.Restoring, 0, ["n1", "n2", "n3"]);
        var kept = space.Delete() with { Kept = new(space, StoreState.Deleted, default, DateTimeOffset.MaxValue) };
        var report = new NodeReport(0, "", 0, 0, [], []) { Default = new(Guid.Empty), Orphans = [new(kept, false)] };
        var survey = new PoolSurvey(Catalogue.Empty, [new(new("n1", "n1:1", ""), true, report)]);
        var undo = new PoolCommand.Undo("a");

        Assert.Contains("only 1 of the 3", Revival.Begin(survey, undo).Forecast(survey, undo));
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
