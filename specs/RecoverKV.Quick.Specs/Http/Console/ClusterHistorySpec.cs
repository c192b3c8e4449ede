using RecoverKV.Client.Contracts;
using RecoverKV.Server.Http.WebConsole;

namespace RecoverKV.Specs.Http.WebConsole;

/// <summary>The events, chart points and node states that the console derives from samples of the status.</summary>
public sealed class ClusterHistorySpec
{
    private static readonly NodeStatus A = new(0, "a", "h", 1, 11, NodeMode.Alive, 2, true, "a", 100, 100, 0, 5);
    private static readonly NodeStatus B = A with { Node = "b", ProcessId = 12, IsSequencer = false };
    private static readonly NodeStatus DeadB = new(0, "b", "h", 2, 0, NodeMode.Dead, 0, false, null, 0, 0, 0, 0);

    private readonly ClusterHistory _history = new();
    private TimeSpan _now = TimeSpan.FromHours(1);

    [Fact]
    public void A_killed_node_leaves_returns_as_a_ZOMBIE_and_becomes_ALIVE()
    {
        var zombie = B with { ProcessId = 13, Mode = NodeMode.Zombie, Uid = 40, Reason = "copied 9 keys" };

        Assert.Equal(["a, b appeared as ALIVE", "a is the sequencer in epoch 2"], Events(A, B));
        Assert.Empty(Events(A, B));
        Assert.Equal(["b left", "Epoch 3 began"], Events(A with { Epoch = 3 }, DeadB));
        Assert.Equal(["b returned as ZOMBIE"], Events(A with { Epoch = 3 }, zombie));
        Assert.Equal([0, 60], _history.Since(0).Nodes.Select(node => node.Lag));
        Assert.Empty(Events(A with { Epoch = 3 }, zombie with { Reason = "copied 1,000 keys" }));
        Assert.Equal(["b reported"], Events(A with { Epoch = 3 }, zombie with { Reason = "the disk is full" }));
        Assert.Equal(["b became ALIVE", "Epoch 4 began"], Events(A with { Epoch = 4 }, B with { ProcessId = 13 }));
    }

    [Fact]
    public void A_fail_over_and_a_restart_between_two_samples_are_events()
    {
        Add(A, B);
        var ready = A with { ProcessId = 14, Mode = NodeMode.Ready, IsSequencer = false };

        Assert.Equal(["a restarted as READY", "The cluster has no sequencer"], Events(ready, B));
        Assert.Equal(["b is the sequencer in epoch 3"], Events(ready, B with { IsSequencer = true, Epoch = 3 }));
    }

    [Fact]
    public void A_node_that_does_not_know_that_it_was_dropped_is_a_ZOMBIE()
    {
        var ready = B with { Mode = NodeMode.Ready };
        var sequencer = A with { Epoch = 3, Figures = new() { Members = [new("a", true, 0), new("b", false, 0)] } };

        Assert.Equal("READY", Add(A, ready).Nodes[1].Mode);
        Assert.Equal("ZOMBIE", Add(sequencer, ready).Nodes[1].Mode);
    }

    [Fact]
    public void A_slow_node_is_DEAD_only_after_a_while_and_one_that_refuses_connections_at_once()
    {
        var silent = DeadB with { Reason = "unreachable from this client: no response in time" };
        var refusing = DeadB with { Reason = "unreachable from this client: Connection refused" };

        string[] modes = [.. new[] { B, silent, silent, silent, B, refusing }.Select(b => Add(A, b).Nodes[1].Mode)];

        Assert.Equal(["ALIVE", "ALIVE", "ALIVE", "DEAD", "ALIVE", "DEAD"], modes);
    }

    [Fact]
    public void Rates_and_percentiles_cover_all_nodes_since_the_previous_point()
    {
        Add(Writing(A, fast: 1000, slow: 1000), Writing(B, fast: 0, slow: 0));

        var point = Assert.Single(Add(Writing(A, fast: 1080, slow: 1000), Writing(B, fast: 0, slow: 20)).Points);

        Assert.Equal(new Traffic(100, 0.8125, 9.75), point.Writes);
        Assert.Equal(new Traffic(0, null, null), point.Reads);
    }

    [Fact]
    public void Restarted_nodes_and_older_releases_add_no_traffic()
    {
        Add(Writing(A, fast: 1000, slow: 0), Writing(B, fast: 1000, slow: 0));

        var restarted = Add(Writing(A, fast: 5, slow: 5), Writing(B with { ProcessId = 99 }, fast: 5000, slow: 0));
        var older = Add(A, B);

        Assert.All([restarted, older], update => Assert.Equal(new Traffic(0, null, null), update.Points[0].Writes));
        Assert.Null(older.Nodes[0].Usage);
    }

    [Fact]
    public void A_node_waits_as_a_spare_is_added_promoted_and_removed()
    {
        MemberFigures a = new("a", true, 0), b = new("b", true, 0);
        PoolMember[] pool = [new("a", "h:1", "", "1", true, false), new("b", "h:2", "", "1", true, true)];
        var alone = new NodeFigures { Members = [a], Pool = pool };
        string[] With(NodeFigures view, params NodeStatus[] others) => Events([A with { Figures = view }, .. others]);
        With(alone with { Pool = pool[..1] });

        Assert.Equal(["b is waiting as a spare"], With(alone));
        Assert.Equal(["The spare b is no longer reachable"], With(alone with { Pool = pool[..1] }));
        With(alone);
        Assert.Equal(["b was added as a learner"], With(alone with { Learners = [b] }, DeadB));
        Assert.Equal(NodeStanding.Learner, _history.Since(0).Nodes[1].Standing);
        Assert.Equal(["b was promoted to a member", "b appeared as ALIVE"], With(alone with { Members = [a, b] }, B));
        Assert.Equal(["b was removed"], With(alone with { Pool = pool[..1] }));
        Assert.Equal(["a"], _history.Since(0).Nodes.Select(node => node.Id));
    }

    [Fact]
    public void The_pool_agrees_with_the_nodes_while_gossip_lags()
    {
        PoolMember[] pool = [new("a", "h:1", "", "1", false, false), new("b", "h:2", "", "1", true, false)];

        var update = Add(A with { Figures = new() { Pool = pool } }, DeadB);

        Assert.Equal(["ALIVE", "DEAD"], update.Nodes.Select(node => node.Mode));
        Assert.Equal([true, false], update.Pool.Select(node => node.IsReachable));
    }

    [Fact]
    public void A_sequencer_that_has_been_replaced_is_not_shown_beside_its_successor()
    {
        var update = Add(A, B with { IsSequencer = true, Epoch = 3 });

        Assert.Equal([false, true], update.Nodes.Select(node => node.IsSequencer));
        Assert.Equal("b is the sequencer in epoch 3", update.Events[^1].Text);
    }

    [Fact]
    public void An_event_names_the_mode_that_the_node_is_shown_with()
    {
        Add(A, B);

        var starting = Add(A, B with { ProcessId = 13, Mode = NodeMode.Zombie, Reason = NodeStatus.Starting });

        Assert.Equal(("STARTING", "b restarted as STARTING"), (starting.Nodes[1].Mode, starting.Events[0].Text));
    }

    [Fact]
    public void The_history_is_bounded()
    {
        for (var i = 0; i < 1000; i++) Add(A, i % 2 == 0 ? B : DeadB);

        var all = _history.Since(0);

        Assert.Equal(ClusterHistory.MaxEvents, all.Events.Count);
        Assert.Equal(ClusterHistory.ChartSpan.TotalSeconds + 1, all.Points.Count);
    }

    // Fast writes took 0.5 to 1 ms, and slow ones 5 to 10 ms.
    private static NodeStatus Writing(NodeStatus node, long fast, long slow)
    {
        var buckets = new long[RequestTotals.Bounds.Count + 1];
        (buckets[4], buckets[7]) = (fast, slow);
        return node with { Figures = new NodeFigures { Writes = new RequestTotals(fast + slow, 0, buckets) } };
    }

    private string[] Events(params NodeStatus[] nodes) => [.. Add(nodes).Events.Select(e => e.Text)];

    // Adds a sample one second after the previous one, and returns what is new.
    private ClusterUpdate Add(params NodeStatus[] nodes)
    {
        var before = _history.Time;
        _now += TimeSpan.FromSeconds(1);
        _history.Add(DateTimeOffset.UnixEpoch + _now, _now, nodes);
        return _history.Since(before);
    }
}
