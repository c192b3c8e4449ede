using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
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
        node   address         pid  mode   epoch   uid  gap  keys  revision  role
        node1  127.0.0.1:4051  100  ALIVE      3  1200    0     7       900  sequencer
        node2  127.0.0.1:4052    -  DEAD       -     -    -     -         -

        node2: does not answer

        """.ReplaceLineEndings("\n"),
        Table(Nodes));

    [Fact]
    public void A_sequencer_says_what_is_wrong_with_it_as_well() => Assert.EndsWith(
        "  sequencer\n\nnode1: the disk is full\n",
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
        Assert.Equal(
            ["node3: does not answer", $"node4: belongs to a different cluster, {other}; no", "  majority"],
            lines[6..9]);

        // Nobody can tell which of two is the right one.
        Assert.Equal(2, Table([nodes[0], nodes[3]]).Split("belongs to a different cluster").Length - 1);
        using var json = JsonDocument.Parse(Json(nodes));
        var stores = json.RootElement.GetProperty("nodes").EnumerateArray()
            .Select(n => n.GetProperty("store").GetString());
        Assert.Equal([own.ToString(), own.ToString(), null, other.ToString()], stores);
    }

    [Theory]
    [InlineData(true, false, true, false)]
    [InlineData(true, true, false, true)]
    [InlineData(false, null, false, false)]
    [InlineData(false, false, true, true)]
    [InlineData(false, null, null, true)]
    public void The_best_informed_node_says_whether_the_cluster_takes_writes(
        bool firstLeads, bool? first, bool? second, bool expected) => Assert.Equal(expected, new StatusOverview(
        [
            Nodes[0] with { IsSequencer = firstLeads, Figures = new() { TakesWrites = first } },
            Nodes[0] with { Node = "node3", IsSequencer = false, Figures = new() { TakesWrites = second } },
            Nodes[1],
        ]).TakesWrites);

    [Fact]
    public void Longer_timeouts_are_shown() => Assert.Contains(
        "node1: a majority takes 600 ms", Table([Nodes[0] with { Figures = new() { SlowMajority = 600 } }]));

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
        node  address  pid  mode     epoch  uid  gap  keys  revision  role
        a     h:1        1  ALIVE        5   90    0     7         8  sequencer
        b     h:1        1  JOINING      5   90    0     7         8  learner
        c     h:1        1  JOINING      5   90    0     7         8  learner
        d     h:1        -  PENDING      -    -    -     -         -  learner
        r     h:1        1  REMOVED      5   90    0     7         8

        b: lag 60
        c: 43% of the state copied
        d: has not started yet, or is unreachable

        read-mode = lease on a, b, c: linearizable reads rely on clocks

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
        Assert.Equal(["ALIVE", "ZOMBIE", "ZOMBIE", "DEAD"], json["nodes"]!.AsArray().Select(n => (string?)n!["mode"]));
        Assert.Equal("removed", (string?)Assert.Single(json["others"]!.AsArray())!["standing"]);
        Assert.Equal(
            """{"id":"s","address":"h:5","zone":"eu-2","version":"0.3.0","isReachable":false,"isSpare":true}""",
            json["pool"]![2]!.ToJsonString());
    }

    [Theory]
    [InlineData(5, 8, 999)]
    [InlineData(5, 13, 123_456_789)]
    [InlineData(11, 55, 123_456)]
    [InlineData(32, 253, long.MaxValue)]
    public void Long_names_numbers_and_reasons_fit_80_columns(int nameLength, int hostLength, long uid)
    {
        var (name, host) = (new string('n', nameLength), new string('h', hostLength));
        var reason = string.Join(' ', Enumerable.Range(0, 100));
        var figures = new NodeFigures { Pool = [new(name, $"{host}:4051", "europe-west1-b", "0.3.0", true, false)] };
        var node = new NodeStatus(
            1, name, host, 4051, 4_194_303, NodeMode.Alive, 12, true, name, uid, uid, 0, uid / 2, reason,
            Revision: uid - 1)
        {
            Figures = figures,
        };

        var text = Table([node]);

        var lines = text.Split('\n');
        Assert.All(lines, line => Assert.InRange(line.Length, 0, 80));
        Assert.Matches($"^{name} .*ALIVE .*{uid} .*sequencer$", lines[1]);
        var unbroken = Regex.Replace(text, @"\s", "");
        Assert.Equal(2, Regex.Count(unbroken, $"{host}:4051"));
        Assert.Contains(reason.Replace(" ", "", StringComparison.Ordinal), unbroken, StringComparison.Ordinal);
        Assert.Contains("europe-west1-b", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Nodes_are_not_called_DEAD_or_ZOMBIE_until_their_cluster_has_formed()
    {
        var first = new NodeStatus(1, "a", "h", 1, 1, NodeMode.Zombie, 0, false, null, 0, 0, 0, 0)
        {
            Figures = new() { Members = [new("a", false, null), new("b", false, null), new("c", false, null)] },
        };
        var reading = first with { Node = "b", Figures = null, Reason = NodeStatus.Starting };
        var absent = Nodes[1] with { Node = "c" };

        Assert.Equal([NodeState.Starting, NodeState.Starting, NodeState.Pending], States(first, reading, absent));
        Assert.Equal(
            [NodeState.Zombie, NodeState.Zombie, NodeState.Dead],
            States(first with { Epoch = 1 }, reading with { Reason = "the replica has stopped" }, absent));
    }

    [Theory]
    [InlineData(true, "SPARE")]
    [InlineData(false, "WAITING")]
    public void A_node_that_waits_is_a_ZOMBIE_only_in_the_json(bool isSpare, string mode)
    {
        var node = new NodeStatus(1, "s", "h", 1, 1, NodeMode.Zombie, 0, false, null, 0, 0, 0, 0)
        {
            Figures = new() { Standing = NodeStanding.Waiting, Pool = [new("s", "h:1", "", "0.3.0", true, isSpare)] },
        };

        Assert.Contains($" {mode} ", Table([node]), StringComparison.Ordinal);
        Assert.Equal("ZOMBIE", (string?)JsonNode.Parse(Json([node]))!["nodes"]![0]!["mode"]);
    }

    private static NodeState[] States(params NodeStatus[] nodes) =>
        [.. nodes.Select(new StatusOverview(nodes).StateOf)];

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
            other with { Node = "d", Mode = NodeMode.Dead, Epoch = 0, Reason = "unreachable" },
        ])
        {
            Others = [other with { Node = "r", Figures = new() { Standing = NodeStanding.Removed } }],
        };
    }

    private static string Table(NodeStatus[] nodes) => StatusText.OfCluster(new StatusOverview(nodes));

    private static string Json(NodeStatus[] nodes) => StatusJson.OfCluster(new StatusOverview(nodes));
}
