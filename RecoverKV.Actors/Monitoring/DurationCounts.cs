using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Monitoring;

/// <summary>A histogram with the buckets of <see cref="RequestTotals.Bounds"/>, and one for the rest. Thread-safe.
/// </summary>
internal sealed class DurationCounts
{
    private static readonly double[] Bounds = [.. RequestTotals.Bounds];

    private readonly long[] _counts = new long[Bounds.Length + 1];
    private long _ticks;

    public TimeSpan Sum => new(Volatile.Read(ref _ticks));

    public long this[int bucket] => Volatile.Read(ref _counts[bucket]);

    public void Record(TimeSpan duration)
    {
        var (bucket, seconds) = (0, duration.TotalSeconds);
        while (bucket < Bounds.Length && seconds > Bounds[bucket]) bucket++;
        Interlocked.Increment(ref _counts[bucket]);
        Interlocked.Add(ref _ticks, duration.Ticks);
    }
}
