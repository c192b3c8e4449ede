using System.Text.RegularExpressions;
using RecoverKV.Client;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>Four nodes, and a space of 64 MiB with 10 MiB of data on the first three.</summary>
public sealed class ReservationsSpec
{
    private const long MiB = TestPool.MiB, Plenty = 100_000 * MiB;

    private static readonly SpaceRecord Space = new(Guid.NewGuid(), "a", SpacePhase.Open, 64 * MiB, ["n1", "n2", "n3"]);

    [Theory]
    [InlineData(false, 300 * MiB, Plenty)]
    [InlineData(false, Plenty, 1000 * MiB)]
    [InlineData(true, 300 * MiB, Plenty)]
    [InlineData(true, Plenty, 1000 * MiB)]
    public void A_refusal_names_the_largest_quota_that_fits(bool exists, long memory, long disk)
    {
        var survey = Survey(memory, disk, Plenty);

        var refusal = Assert.Throws<SpaceException>(() => Ask(1024)).Message;
        var fitting =
            long.Parse(Regex.Match(refusal, @"a quota of (\d+)MiB would fit").Groups[1].Value, provider: null);

        Assert.Equal(fitting * MiB, Ask(fitting).Quota);
        Assert.Throws<SpaceException>(() => Ask(fitting + 1));

        SpaceRecord Ask(long quota) => Edit(
            survey,
            exists ? new PoolCommand.Update("a", Quota(quota)) : new PoolCommand.Create("b", new(Quota(quota))));
    }

    [Fact]
    public void A_dead_node_is_replaced_where_the_data_fits_whatever_is_reserved()
    {
        Assert.Equal(
            ["n1", "n2", "n4"], Assert.Single(Reconciler.Decide(Survey(0, 0, 20 * MiB, "n3"), TimeSpan.Zero)).Nodes);
        Assert.Empty(Reconciler.Decide(Survey(0, 0, 9 * MiB, "n3"), TimeSpan.Zero));
    }

    [Fact]
    public void A_replacement_keeps_its_nodes_even_one_that_is_down_but_a_larger_quota_must_fit()
    {
        var survey = Survey(0, 0, 0, down: "n1");
        var replace = new PoolCommand.BeginRestore("a", Replaces: true);

        Assert.Equal(["n2", "n3", "n1"], Edit(survey, replace).Nodes);
        Assert.Throws<SpaceException>(() => Edit(survey, replace with { Setup = new(Quota(65)) }));
    }

    [Fact]
    public void An_overbooked_node_gets_no_data_for_which_it_lacks_the_memory()
    {
        var drain = new PoolCommand.Drain("n1");

        Assert.Equal(2, Plans.Of(Survey(Plenty, Plenty, 20 * MiB), drain).Changes.Count);
        Assert.Contains(
            "of n4 is really in use",
            Assert.Throws<SpaceException>(() => Plans.Of(Survey(Plenty, Plenty, 9 * MiB), drain)).Message);
    }

    private static SpaceOptions Quota(long mebibytes) => new() { QuotaBytes = mebibytes * MiB };

    private static SpaceRecord Edit(PoolSurvey survey, PoolCommand command) =>
        (SpaceRecord)Plans.Of(survey, command).Changes.Single();

    private static PoolSurvey Survey(long memory, long disk, long freeMemory, string down = "")
    {
        var nodes = Enumerable.Range(1, 4).Select(i => new NodeRecord($"n{i}", $"n{i}:1", "")).ToList();
        var replica = new ReplicaReport(Space.Id) { Epoch = 1, UsedBytes = 10 * MiB, Members = Space.Nodes };
        return new PoolSurvey(
            Catalogue.Empty.With(Catalogue.Empty.Next(Guid.NewGuid(), [.. nodes, Space])),
            nodes.ConvertAll(node => new SurveyedNode(node, true, node.Name == down ? null : Report(node.Name))));

        NodeReport Report(string node) =>
            new(1, "", memory, 0, [], node == "n4" ? [] : [replica with { Leads = node == "n2" }])
            {
                Default = new ReplicaReport(Guid.Empty),
                DiskCapacity = disk,
                Free = new Headroom(freeMemory, Plenty),
            };
    }
}
