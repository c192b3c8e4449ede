using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Protocol;

/// <summary>R15: which addresses a restored cluster takes from the backup, the command and the configuration.</summary>
public sealed class RestoredRosterSpec
{
    private static readonly Roster Recorded = new()
    {
        Version = 7,
        BasedOn = new Epoch(9),
        Nodes = [Node("a@a:1"), Node("b@b:1"), Node("o@o:1") with { IsObserver = true }],
        MaxKeyBytes = 10,
        MaxValueBytes = 20,
    };

    private static RosterNode Node(string text) => new(new NodeId(text.Split('@')[0]), text.Split('@')[1]);

    /// <summary>The options of the first of these nodes.</summary>
    private static ProtocolOptions Options(string members)
    {
        var nodes = Array.ConvertAll(members.Split(','), Node);
        return new ProtocolOptions
        {
            Self = new MemberId(nodes[0].Node, Guid.Empty),
            Nodes = [.. nodes.Select(node => node.Node)],
            Addresses = nodes.ToDictionary(node => node.Node, node => node.Address),
            Run = 1,
            Seed = 0,
        };
    }

    [Theory]
    [InlineData("a,b", "a@a:1", "a@a:1,b@b:1,o@o:1 observer")]
    [InlineData("a,b", "a@a:1,gone@gone:1", "a@a:1,b@b:1,o@o:1 observer")]
    [InlineData("a,b", "a@a:1,b@b:1", "a@a:1,b@b:1,o@o:1 observer")]
    [InlineData("a,b", "a@test:1,b@test:2", "a@test:1,b@test:2")]
    [InlineData("a,b", "a@a:1,b@outdated:1", "a@a:1,b@b:1,o@o:1 observer")]
    [InlineData("a,b", "a@test:1", null)]
    [InlineData("a", "a@a:1,b@b:1", null)]
    [InlineData("a,o", "a@a:1,b@b:1", null)]
    [InlineData("a", "a@a:1", "a@a:1")]
    [InlineData("a,new", "a@a:1", null)]
    [InlineData("a,new", "a@a:1,new@new:1", "a@a:1,new@new:1")]
    [InlineData("o", "o@o:1", "o@o:1")]
    [InlineData("a@a:1,b@b:1", "a@a:1,b@outdated:1", "a@a:1,b@b:1,o@o:1 observer")]
    [InlineData("a@a:1,b@moved:1", "a@a:1,b@b:1", "a@a:1,b@moved:1")]
    public void The_nodes_follow_from_the_command_the_configuration_and_the_backup(
        string nodes, string configured, string? expected)
    {
        var roster = RestoredNodes.RosterOf(nodes.Split(','), Recorded)!.CompletedBy(Options(configured));

        var listed = roster?.Nodes.Select(node => $"{node.Node}@{node.Address}{(node.IsObserver ? " observer" : "")}");
        Assert.Equal(expected, listed is null ? null : string.Join(',', listed));
        if (roster is not null) Assert.Equal((1, 10, 20), (roster.Version, roster.MaxKeyBytes, roster.MaxValueBytes));
    }

    [Fact]
    public void A_cluster_that_never_changed_gets_a_roster_only_with_addresses_and_then_its_configured_limits()
    {
        var options = Options("a@a:1") with { MaxKeyBytes = 30, MaxValueBytes = 40 };

        var roster = RestoredNodes.RosterOf(["a@a:1"], null)!.CompletedBy(options)!;

        Assert.Equal((30, 40), (roster.MaxKeyBytes, roster.MaxValueBytes));
        Assert.Null(RestoredNodes.RosterOf(["a"], null));
    }
}
