using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>What commands say about a pool of the member a and the spare s, which is down.</summary>
public sealed class HealthSpec
{
    private static readonly NodeFigures Figures = new() { TakesWrites = true, Members = [new("a", true, 0)] };
    private static readonly NodeReport Report = new(1, "", 0, 0, [], []) { Free = new(1, 1) };

    [Fact]
    public void One_tenant_down_one_degraded_and_one_full_are_reported_to_all_and_named_only_in_the_list()
    {
        var (down, weak, big) = (Space("one", "s"), Space("two", "a", "s"), Space("three", "a"));
        var full = Leading(big) with { IsFull = true, Problem = "the store is full: no quota" };
        var list = List(Survey(Report with { Replicas = [Leading(weak), full], Free = new(0, 1) }, down, weak, big));
        var overview = Overview(Figures with { HasSpaces = true, PoolFaults = SurveyFaults.Anonymize(list.Faults!) });

        Assert.Equal(
            """

            health: impaired
            - key space one is unavailable: s: refused
            - a is short of memory, so its key spaces cannot grow
            - key space three is full: no quota
            - s is down
            - key space two is degraded: s: refused

            """.ReplaceLineEndings("\n"),
            Health.Of(overview, list).ToText());
        Assert.Equal(
            """

            health: impaired
            - at least one key space is unavailable
            - a is short of memory, so its key spaces cannot grow
            - at least one key space is full
            - s is down
            - at least one key space is degraded

            """.ReplaceLineEndings("\n"),
            Health.Of(overview).ToText());
    }

    [Fact]
    public void A_thousand_failed_spaces_make_a_short_verdict()
    {
        var list = List(Survey(Report, [.. Enumerable.Range(0, 1000).Select(i => Space($"t{i}", "s"))]));
        Assert.Equal(2, SurveyFaults.Anonymize(list.Faults!).Count);
        Assert.Equal(["and 997 more unavailable", "s is down"], Health.Of(Overview(Figures), list).Reasons.Skip(3));
    }

    [Fact]
    public void Only_what_was_checked_is_healthy()
    {
        (NodeFigures Figures, HealthLevel Level)[] cases =
        [
            (Figures, HealthLevel.Healthy),
            (Figures with { HasSpaces = true, PoolFaults = [] }, HealthLevel.Healthy),
            (Figures with { HasSpaces = true }, HealthLevel.Unknown),
            (new() { Standing = NodeStanding.Waiting }, HealthLevel.Unknown),
            (Figures with { PoolFaults = [new((PoolFaultKind)99)] }, HealthLevel.Degraded),
            (Figures with { Pool = [new("s", "h:2", "", "", false, true)] }, HealthLevel.Degraded),
            (Figures with { Archive = new(Problem: "denied") }, HealthLevel.Degraded),
            (Figures with { IsFull = true }, HealthLevel.Full),
            (Figures with { TakesWrites = false }, HealthLevel.Unavailable),
        ];
        Assert.Equal(cases.Select(one => one.Level), cases.Select(one => Health.Of(Overview(one.Figures)).Level));
    }

    [Fact]
    public void An_erasure_names_what_it_could_not_check_or_finish()
    {
        var erased = Space("shop", "a").Delete();
        var report = Report with { Unerased = [erased.Id], Default = new(Guid.Empty) { HasArchive = true } };
        var copies = new RemainingCopies(
            Survey(report, erased), new PoolCommand.FindCopies("shop", ["a"]));
        Assert.Equal(
            [
                "not checked for copies of shop: s (down, or no longer in the pool)",
                "the erasure of shop has not finished on a; see the log there",
                "not checked for copies of shop: the archive of a",
                "not checked for copies of shop: the archive s3://b, which cannot be listed",
            ],
            copies.OnNodes().Concat(copies.InArchive(null, [])).Concat(copies.InArchive("s3://b", null)));
    }

    [Theory]
    [InlineData("s3://b/prod", "s3://b/prod")]
    [InlineData("/mnt/Ann's archive", @"'/mnt/Ann'\''s archive'")]
    public void An_erasure_prints_a_purge_command_that_can_be_pasted(string location, string argument)
    {
        var store = Guid.NewGuid();
        var copies = new RemainingCopies(Survey(Report), new PoolCommand.FindCopies("shop", []));
        Assert.EndsWith(
            $"run: recoverkv archive purge {argument} --space shop --confirm shop --cluster {store}",
            Assert.Single(copies.InArchive(location, [store])), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a", "see `recoverkv pool adopt`")]
    [InlineData("a x", "only 1 of its 2 replicas are present; add its nodes, or see `recoverkv space rescue`")]
    [InlineData("a x y", "only 1 of its 3 replicas are present; add its nodes, or see `recoverkv space rescue`")]
    public void Adoption_is_advised_only_for_an_orphan_with_a_majority(string nodes, string advice)
    {
        var list = List(Survey(Report with { Orphans = [new(Space("shop", nodes.Split(' ')), IsRunning: false)] }));
        Assert.Contains($"key space shop is orphaned: {advice}", Health.Of(Overview(Figures), list).Reasons);
        Assert.EndsWith(advice, list.Spaces![0].Replicas[0].Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("data/journal", "`recoverkv rescue`")]
    [InlineData("spaces/node1/journal", "`recoverkv rescue`")]
    [InlineData("data/spaces/shop.0123456789ab/journal", "`recoverkv space rescue shop`")]
    public void A_damaged_replica_names_the_rescue_of_its_own_space(string path, string command) =>
        Assert.Contains(command, JournalFile.HowToStartOver(path), StringComparison.Ordinal);

    private static SpaceRecord Space(string name, params string[] nodes) =>
        new(Guid.NewGuid(), name, SpacePhase.Open, SpaceRecord.MinQuota, nodes);

    private static ReplicaReport Leading(SpaceRecord space) =>
        new(space.Id) { Epoch = 1, IsServing = true, Leads = true, Members = space.Nodes };

    private static PoolSurvey Survey(NodeReport report, params SpaceRecord[] spaces) => new(
        Catalogue.Empty.With(Catalogue.Empty.Next(Guid.NewGuid(), spaces)),
        [new(new("a", "h:1", ""), true, report), new(new("s", "h:2", ""), true, null, "refused")]);

    private static PoolResult List(PoolSurvey survey) =>
        new() { Spaces = survey.DescribeAll(), Faults = SurveyFaults.Of(survey, survey.DescribeAll()) };

    private static StatusOverview Overview(NodeFigures figures) =>
        new([new NodeStatus(1, "a", "h", 1, 1, NodeMode.Alive, 1, true, "a", 0, 0, 0, 0) { Figures = figures }]);
}
