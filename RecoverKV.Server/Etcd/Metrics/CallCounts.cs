using System.Diagnostics;
using Grpc.Core;
using RecoverKV.Actors.Monitoring;

namespace RecoverKV.Server.Etcd.Metrics;

/// <summary>The calls of one method. Thread-safe.</summary>
internal sealed class CallCounts
{
    private readonly long[] _handled = new long[(int)StatusCode.Unauthenticated + 1];
    private long _started;

    public long Started => Volatile.Read(ref _started);

    public long InFlight => Math.Max(0, Started - _handled.Sum());

    public DurationCounts Durations { get; } = new();

    public long Handled(StatusCode code) => Volatile.Read(ref _handled[(int)code]);

    public void Begin() => Interlocked.Increment(ref _started);

    /// <summary>A call that arrived at this <see cref="Stopwatch"/> timestamp has ended.</summary>
    public void End(StatusCode code, long arrived)
    {
        Interlocked.Increment(ref _handled[(int)code]);
        Durations.Record(Stopwatch.GetElapsedTime(arrived));
    }
}
