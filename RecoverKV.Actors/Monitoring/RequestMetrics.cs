using System.Diagnostics;
using System.Diagnostics.Metrics;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Monitoring;

/// <summary>Counts and times the requests of one kind on one front. Thread-safe.</summary>
/// <remarks>The counts are plain numbers that are read when the metrics are collected, because an instrument's
/// <c>Add</c> would cost a good part of what a read does.</remarks>
internal sealed class RequestMetrics(Front front, RequestKind kind, Histogram<double>? durations)
{
    private static readonly RequestResult[] Results = Enum.GetValues<RequestResult>();

    private readonly KeyValuePair<string, object?> _front = NodeMetrics.Label("front", front);
    private readonly KeyValuePair<string, object?> _kind = NodeMetrics.Label("kind", kind);
    private readonly long[] _counts = new long[Results.Length];
    private readonly DurationCounts _latencies = new();

    /// <summary>Requests have ended.</summary>
    public void Count(RequestResult result, int requests = 1) => Interlocked.Add(ref _counts[(int)result], requests);

    /// <summary>A request that arrived at this <see cref="Stopwatch"/> timestamp has ended.</summary>
    public void Record(RequestResult result, long arrived)
    {
        Count(result);
        Time(result, arrived);
    }

    /// <summary>Records only the duration of a request.</summary>
    public void Time(RequestResult result, long arrived)
    {
        // A redirect says nothing about how long the request takes.
        if (result == RequestResult.Redirected) return;
        var duration = Stopwatch.GetElapsedTime(arrived);
        _latencies.Record(duration);
        durations?.Record(duration.TotalSeconds, _front, _kind);
    }

    /// <summary>A count for each result, so that the first failure shows as an increase. There is none while this
    /// kind of request has not been seen, except for native reads and writes.</summary>
    public IEnumerable<Measurement<long>> Observe() =>
        (front, kind) is (Front.Native, RequestKind.Read or RequestKind.Write) || _counts.Any(count => count > 0)
            ? Results.Select(r => new Measurement<long>(CountOf(r), _front, _kind, NodeMetrics.Label("result", r)))
            : [];

    /// <summary>The sum of these requests and others.</summary>
    public RequestTotals AddTo(RequestTotals others)
    {
        var failed = CountOf(RequestResult.Rejected) + CountOf(RequestResult.Busy) + CountOf(RequestResult.Full)
            + CountOf(RequestResult.Unavailable);
        var latencies = new long[RequestTotals.Bounds.Count + 1];
        for (var i = 0; i < latencies.Length; i++)
            latencies[i] = others.Latencies[i] + _latencies[i];
        return new RequestTotals(others.Count + CountOf(RequestResult.Ok) + failed, others.Failed + failed, latencies);
    }

    public long CountOf(RequestResult result) => Volatile.Read(ref _counts[(int)result]);
}
