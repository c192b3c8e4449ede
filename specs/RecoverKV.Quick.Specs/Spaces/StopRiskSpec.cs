using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Specs.Spaces;

/// <summary>What <c>pool ok-to-stop</c> says while a replica copies history files.</summary>
public sealed class StopRiskSpec
{
    [Theory]
    [InlineData("n1", "a is still copying its key history to n3")]
    [InlineData("n3", "")]
    [InlineData("n1 n2", "a would lose its quorum, with 1 of 3 replicas left")]
    public void The_other_nodes_of_its_space_are_needed(string stopped, string expected)
    {
        string[] names = ["n1", "n2", "n3"];
        var space = new SpaceRecord(Guid.NewGuid(), "a", SpacePhase.Open, 0, names);
        var nodes = Array.ConvertAll(names, name => new SurveyedNode(
            new(name, $"{name}:1", ""), true, new NodeReport(1, "", 0, 0, [], [])
            {
                Replicas =
                [
                    new ReplicaReport(space.Id)
                    {
                        Epoch = 1,
                        IsServing = true,
                        Leads = name == "n1",
                        Members = names,
                        History = new HistoryFigures(5, null, 0) { IsCopying = name == "n3" },
                    },
                ],
            }));
        var catalogue = Catalogue.Empty.Next(Guid.NewGuid(), [.. nodes.Select(node => node.Record), space]);

        var risks = Impact.OfStopping(new PoolSurvey(Catalogue.Empty.With(catalogue), nodes), stopped.Split(' '));

        Assert.Equal(expected, Impact.Describe(risks.FindAll(risk => risk.Space == "a")));
    }
}
