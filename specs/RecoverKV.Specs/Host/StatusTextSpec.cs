using System.Text.Json;
using System.Text.Json.Nodes;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Specs.Host;

public sealed class StatusTextSpec
{
    private static readonly NodeStatus[] Nodes =
    [
        new(1, "node1", "127.0.0.1", 4051, 100, NodeMode.Alive, 3, true, "node1", 1200, 1199, 0, 7, null, 1198, 255,
            Revision: 900),
        new(1, "node2", "127.0.0.1", 4052, 0, NodeMode.Dead, 0, false, null, 0, 0, 0, 0, "does not answer"),
    ];

    [Fact]
    public void The_table_has_a_line_per_node() => Assert.Equal(
        """
        node   address         pid  mode   epoch   uid  committed  gap  keys  revision
        node1  127.0.0.1:4051  100  ALIVE      3  1200       1199    0     7       900  sequencer
        node2  127.0.0.1:4052    -  DEAD       -     -          -    -     -         -  does not answer

        """.ReplaceLineEndings("\n"),
        Table(Nodes));

    [Fact]
    public void A_sequencer_says_what_is_wrong_with_it_as_well() => Assert.EndsWith(
        "  sequencer; the disk is full\n",
        Table([Nodes[0] with { Reason = "the disk is full" }]), StringComparison.Ordinal);

    [Fact]
    public void Nodes_of_another_store_than_the_rest_are_named()
    {
        var (own, other) = (Guid.NewGuid(), Guid.NewGuid());
        NodeStatus[] nodes =
        [
            Nodes[0] with { Cluster = own }, Nodes[0] with { Node = "node2", Cluster = own },
            Nodes[1] with { Node = "node3" },
            Nodes[0] with { Node = "node4", Cluster = other, IsSequencer = false, Reason = "no majority" },
        ];
        var lines = Table(nodes).Split('\n');
        Assert.EndsWith("900  sequencer", lines[1], StringComparison.Ordinal);
        Assert.EndsWith("does not answer", lines[3], StringComparison.Ordinal);
        Assert.EndsWith($"belongs to a different cluster, {other}; no majority", lines[4], StringComparison.Ordinal);

        // Nobody can tell which of two is the right one.
        Assert.Equal(2, Table([nodes[0], nodes[3]]).Split("belongs to a different cluster").Length - 1);
        using var json = JsonDocument.Parse(Json(nodes));
        var stores = json.RootElement.GetProperty("nodes").EnumerateArray()
            .Select(n => n.GetProperty("store").GetString());
        Assert.Equal([own.ToString(), own.ToString(), null, other.ToString()], stores);
    }

    [Fact]
    public void The_json_has_every_field()
    {
        using var json = JsonDocument.Parse(Json(Nodes));
        var node = json.RootElement.GetProperty("nodes")[0];
        Assert.Equal("node1", node.GetProperty("id").GetString());
        Assert.Equal("127.0.0.1:4051", node.GetProperty("address").GetString());
        Assert.Equal(100, node.GetProperty("pid").GetInt32());
        Assert.Equal("ALIVE", node.GetProperty("mode").GetString());
        Assert.Equal(3, node.GetProperty("epoch").GetInt64());
        Assert.Equal(1200, node.GetProperty("uid").GetInt64());
        Assert.Equal(1199, node.GetProperty("committedUid").GetInt64());
        Assert.Equal(1198, node.GetProperty("appliedUid").GetInt64());
        Assert.Equal(900, node.GetProperty("revision").GetInt64());
        Assert.Equal("00000000000000ff", node.GetProperty("digest").GetString());
        Assert.Equal(0, node.GetProperty("gap").GetInt64());
        Assert.True(node.GetProperty("isSequencer").GetBoolean());
        Assert.Equal("node1", node.GetProperty("sequencer").GetString());
        Assert.Equal("DEAD", json.RootElement.GetProperty("nodes")[1].GetProperty("mode").GetString());
    }

    [Fact]
    public void Learners_removed_nodes_and_the_pool_are_listed() => Assert.Equal(
        """
        node  address  pid  mode    epoch  uid  committed  gap  keys  revision
        a     h:1        1  ALIVE       5   90         90    0     7         8  sequencer
        b     h:1        1  ZOMBIE      5   90         90    0     7         8  learner, lag 60
        c     h:1        1  ZOMBIE      5   90         90    0     7         8  learner, 43% of the state copied
        d     h:1        -  DEAD        -    -          -    -     -         -  learner; no response
        r     h:1        1  ZOMBIE      5   90         90    0     7         8  removed

        pool  address  zone  version  reachable  role
        a     h:1      eu-1  0.2.0    yes        member
        b     h:2      -     0.2.0    yes        learner
        s     h:5      eu-2  0.3.0    no         spare
        r     h:6      -     0.2.0    yes        none

        """.ReplaceLineEndings("\n"),
        StatusText.OfCluster(Changing()));

    [Fact]
    public void The_json_keeps_removed_nodes_and_the_pool_apart_from_the_nodes()
    {
        var json = JsonNode.Parse(StatusJson.OfCluster(Changing()))!;

        Assert.Equal(
            ["a member 0 ", "b learner 60 ", "c learner 90 0.439", "d learner  "],
            json["nodes"]!.AsArray().Select(n => $"{n!["id"]} {n["standing"]} {n["lag"]} {n["transferProgress"]}"));
        Assert.Equal("removed", (string?)Assert.Single(json["others"]!.AsArray())!["standing"]);
        Assert.Equal(
            """{"id":"s","address":"h:5","zone":"eu-2","version":"0.3.0","isReachable":false,"isSpare":true}""",
            json["pool"]![2]!.ToJsonString());
    }

    private static StatusOverview Changing()
    {
        var other = new NodeStatus(1, "", "h", 1, 1, NodeMode.Zombie, 5, false, "a", 90, 90, 0, 7, Revision: 8);
        var view = new NodeFigures
        {
            Members = [new("a", true, 0)],
            Learners = [new("b", false, 60), new("c", false, 90), new("d", false, null)],
            Pool =
            [
                new("a", "h:1", "eu-1", "0.2.0", true, false), new("b", "h:2", "", "0.2.0", true, true),
                new("s", "h:5", "eu-2", "0.3.0", false, true), new("r", "h:6", "", "0.2.0", true, false),
            ],
        };
        return new StatusOverview(
        [
            other with { Node = "a", Mode = NodeMode.Alive, IsSequencer = true, Figures = view },
            other with { Node = "b", Figures = new() },
            other with { Node = "c", Figures = new() { TransferProgress = 0.439 } },
            other with { Node = "d", Mode = NodeMode.Dead, Epoch = 0, Reason = "no response" },
        ])
        {
            Others = [other with { Node = "r", Figures = new() { Standing = NodeStanding.Removed } }],
        };
    }

    private static string Table(NodeStatus[] nodes) => StatusText.OfCluster(new StatusOverview(nodes));

    private static string Json(NodeStatus[] nodes) => StatusJson.OfCluster(new StatusOverview(nodes));
}
