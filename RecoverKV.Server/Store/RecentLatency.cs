using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Store;

/// <summary>The 99th percentiles of a replica's requests. If it is asked often, they cover the last one to two minutes.
/// Thread-safe.</summary>
internal sealed class RecentLatency(TimeProvider time)
{
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private NodeFigures _older = new(), _newer = new();
    private long _newerAt = time.GetTimestamp();

    /// <summary>Takes the present counts. A percentile is null if there was no such request.</summary>
    public (TimeSpan? Read, TimeSpan? Write) Of(NodeFigures? now)
    {
        if (now is null) return default;
        lock (_gate)
        {
            if (time.GetElapsedTime(_newerAt) >= Window)
                (_older, _newer, _newerAt) = (_newer, now, time.GetTimestamp());
            return (Between(_older.Reads, now.Reads), Between(_older.Writes, now.Writes));
        }

        static TimeSpan? Between(RequestTotals first, RequestTotals last) => TimeSpan.FromMilliseconds(1)
            * Percentile([.. last.Latencies.Zip(first.Latencies, (a, b) => Math.Max(0, a - b))], 0.99);
    }

    /// <summary>A percentile in milliseconds, interpolated within its bucket. Requests beyond the last bound count as
    /// taking that long.</summary>
    public static double? Percentile(long[] buckets, double fraction)
    {
        var rank = fraction * buckets.Sum();
        if (rank == 0) return null;
        var bounds = RequestTotals.Bounds;
        for (var i = 0; i < bounds.Count; rank -= buckets[i++])
        {
            if (rank > buckets[i]) continue;
            return Math.Round(1000 * double.Lerp(i == 0 ? 0 : bounds[i - 1], bounds[i], rank / buckets[i]), 4);
        }

        return 1000 * bounds[^1];
    }
}
