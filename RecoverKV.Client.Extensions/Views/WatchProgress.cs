using System.Diagnostics;

namespace RecoverKV.Client.Extensions.Views;

/// <summary>Says whether a copy that a watch updates is current. Thread-safe.</summary>
internal sealed class WatchProgress
{
    // For how long the application may take to apply a revision that a node has reported.
    private static readonly TimeSpan Lag = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Queue<(long Revision, long At)> _recent = new();
    private long _due = WatchOptions.NotServed;

    /// <summary>The revision that a current copy shows; <see cref="WatchOptions.NotServed"/> without a node.</summary>
    internal long Due
    {
        get
        {
            lock (_gate)
            {
                while (_recent.TryPeek(out var report) && Stopwatch.GetElapsedTime(report.At) >= Lag)
                    _due = _recent.Dequeue().Revision;
                return _due;
            }
        }
    }

    /// <summary>Takes the revision of a load, and the reports of <see cref="WatchOptions.CurrentAt"/>.</summary>
    internal void Report(long revision)
    {
        lock (_gate)
        {
            if (revision != WatchOptions.NotServed && Due != WatchOptions.NotServed)
            {
                _recent.Enqueue((revision, Stopwatch.GetTimestamp()));
                return;
            }

            _recent.Clear();
            _due = revision;
        }
    }

    /// <summary>Why a copy is not current, although its client has no problem.</summary>
    internal string Explain() => Due == WatchOptions.NotServed
        ? "It waits for a node to send the changes."
        : "The application has not applied the latest changes yet.";
}
