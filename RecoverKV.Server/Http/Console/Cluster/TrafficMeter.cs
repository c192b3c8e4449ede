using RecoverKV.Client.Contracts;
using static RecoverKV.Server.Store.RecentLatency;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>The requests of all nodes since the previous point.</summary>
internal sealed record TrafficPoint(double Time, Traffic Reads, Traffic Writes);

/// <summary>Requests per second, and their latency in milliseconds; null if none was timed.</summary>
internal sealed record Traffic(double Rate, double? P50, double? P99);

/// <summary>Turns the cumulative counts of the nodes into rates and percentiles, at most one point a second.</summary>
internal sealed class TrafficMeter
{
    private static readonly TimeSpan MinStep = TimeSpan.FromSeconds(1);

    private Dictionary<(string Node, int Process), NodeFigures> _before = [];
    private TimeSpan? _beforeAt;

    /// <summary>Takes a sample, and returns a point if one is due.</summary>
    public TrafficPoint? Add(double time, TimeSpan elapsed, IReadOnlyList<NodeStatus> nodes)
    {
        var step = elapsed - _beforeAt;
        if (step < MinStep) return null;
        var now = nodes.Where(n => n.Figures is not null).ToDictionary(n => (n.Node, n.ProcessId), n => n.Figures!);
        // Counts start again with each process, so a node that has just appeared only sets its baseline.
        var pairs = now.Where(n => _before.ContainsKey(n.Key))
            .Select(n => (Old: _before[n.Key], New: n.Value)).ToList();
        (_before, _beforeAt) = (now, elapsed);
        return step is not { TotalSeconds: var seconds } ? null : new TrafficPoint(
            time,
            Between(pairs.Select(p => (p.Old.Reads, p.New.Reads)), seconds),
            Between(pairs.Select(p => (p.Old.Writes, p.New.Writes)), seconds));
    }

    private static Traffic Between(IEnumerable<(RequestTotals Old, RequestTotals New)> nodes, double seconds)
    {
        var count = 0L;
        var buckets = new long[RequestTotals.Bounds.Count + 1];
        // In a container, a restarted node has the same process id, and only its lower count shows the restart.
        foreach (var (old, now) in nodes.Where(n => n.New.Count >= n.Old.Count))
        {
            count += now.Count - old.Count;
            for (var i = 0; i < buckets.Length; i++)
                buckets[i] += Math.Max(0, now.Latencies.ElementAtOrDefault(i) - old.Latencies.ElementAtOrDefault(i));
        }

        return new Traffic(Math.Round(count / seconds, 1), Percentile(buckets, 0.5), Percentile(buckets, 0.99));
    }
}
