using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>The state of the nodes at a time, with the chart points and events since an earlier one. Times are
/// milliseconds since 1970.</summary>
internal sealed record ClusterUpdate(
    double Time, IReadOnlyList<NodeView> Nodes, IReadOnlyList<TrafficPoint> Points, IReadOnlyList<ClusterEvent> Events,
    IReadOnlyList<PoolView> Pool, Health Health);

/// <summary>What a page shows of the cluster, kept on the node so that a new page has the last minutes too.
/// Thread-safe.</summary>
internal sealed class ClusterHistory
{
    /// <summary>How many events are kept.</summary>
    public const int MaxEvents = 200;

    /// <summary>For how long chart points are kept.</summary>
    public static readonly TimeSpan ChartSpan = TimeSpan.FromMinutes(5);

    /// <summary>A node that is connected but slow keeps its last status for this long before it counts as
    /// DEAD.</summary>
    public static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly TrafficMeter _traffic = new();
    private readonly EventDetector _detector = new();
    private readonly Queue<TrafficPoint> _points = new();
    private readonly Queue<ClusterEvent> _events = new();
    private readonly Dictionary<string, TimeSpan> _silentSince = [];
    private List<NodeStatus> _nodes = [];
    private double _time;

    /// <summary>The time of the latest sample. It grows with each one, even if the clock is set back.</summary>
    public double Time => Volatile.Read(ref _time);

    /// <summary>Adds a sample.</summary>
    /// <param name="now">The time of day.</param>
    /// <param name="elapsed">The time on a monotonic clock.</param>
    /// <param name="sample">The status of each node.</param>
    public void Add(DateTimeOffset now, TimeSpan elapsed, IReadOnlyList<NodeStatus> sample)
    {
        lock (_gate)
        {
            _time = Math.Max(_time + 1, now.ToUnixTimeMilliseconds());
            foreach (var gone in _silentSince.Keys.Except(sample.Select(node => node.Node)).ToList())
                _silentSince.Remove(gone);
            _nodes = [.. sample.Select(node => LastKnown(node, elapsed))];
            foreach (var detected in _detector.Detect(_time, new StatusOverview(_nodes))) _events.Enqueue(detected);
            while (_events.Count > MaxEvents) _events.Dequeue();
            if (_traffic.Add(_time, elapsed, _nodes) is { } point) _points.Enqueue(point);
            while (_points.TryPeek(out var oldest) && oldest.Time < _time - ChartSpan.TotalMilliseconds)
                _points.Dequeue();
        }
    }

    /// <summary>The latest state, with the points and events after a time.</summary>
    public ClusterUpdate Since(double after)
    {
        lock (_gate)
        {
            var overview = new StatusOverview(_nodes);
            return new ClusterUpdate(
                Math.Max(_time, after), [.. _nodes.Select(node => NodeView.Of(node, overview))],
                [.. _points.Where(point => point.Time > after)], [.. _events.Where(e => e.Time > after)],
                [.. overview.Pool.Select(member => PoolView.Of(member, overview))], Health.Of(overview));
        }
    }

    private NodeStatus LastKnown(NodeStatus node, TimeSpan elapsed)
    {
        // The client gives this reason only if it has no connection error to report.
        var isSilent = node is { Mode: NodeMode.Dead, Reason: { } reason }
            && reason.EndsWith(Administration.Silent, StringComparison.Ordinal);
        if (!isSilent)
        {
            _silentSince.Remove(node.Node);
            return node;
        }

        _silentSince.TryAdd(node.Node, elapsed);
        return elapsed - _silentSince[node.Node] < MaxSilence ? _nodes.Find(n => n.Node == node.Node) ?? node : node;
    }
}
