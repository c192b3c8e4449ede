using System.Diagnostics;
using RecoverKV.Actors.Logs;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Archive.Uploading;

/// <summary>The work of an archiver that can fail independently.</summary>
internal enum ArchiveTask
{
    Log,
    Snapshot,
    Retention,
}

/// <summary>What an archiver reports in the status and in the log. Thread-safe.</summary>
internal sealed class ArchiveHealth(Action<LoggedEvent> log)
{
    private static readonly TimeSpan Reminder = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly SortedDictionary<ArchiveTask, (string Text, int Count, TimeSpan LoggedAt)> _problems = [];
    private TimeSpan? _completeAt;
    private long _revision, _holes;
    private bool _isSequencer;

    /// <summary>The monotonic clock.</summary>
    public static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    public ArchiveFigures Figures
    {
        get
        {
            lock (_gate)
                return new ArchiveFigures(
                    _isSequencer ? Now - _completeAt : null, _revision, _holes, _problems.Values.FirstOrDefault().Text);
        }
    }

    /// <summary>Only the sequencer reports an age, and only once it has found or made a restorable point.</summary>
    public void SetRole(bool isSequencer)
    {
        lock (_gate) _isSequencer = isSequencer;
    }

    /// <summary>The archive can restore this revision, which was the cluster's at that time.</summary>
    public void Restorable(long revision, TimeSpan at)
    {
        lock (_gate) (_revision, _completeAt) = (revision, at);
    }

    /// <summary>Objects that the last restorable point needs are gone or damaged.</summary>
    public void NotRestorable()
    {
        lock (_gate) (_revision, _completeAt) = (0, null);
    }

    /// <summary>This node no longer uploads.</summary>
    public void Reset()
    {
        lock (_gate)
        {
            (_revision, _completeAt) = (0, null);
            _problems.Clear();
        }
    }

    public void ChainBroken(string cause)
    {
        lock (_gate) _holes++;
        Log(LogEvents.ArchiveHole, $"The archive has a hole, and starts a new chain: {cause}");
    }

    /// <summary>Returns the pause before the next attempt.</summary>
    public TimeSpan Failed(ArchiveTask task, Exception failure)
    {
        var text = Printable.Excerpt(failure.Message, 600);
        lock (_gate)
        {
            var (_, count, loggedAt) = _problems.GetValueOrDefault(task);
            var isDue = count == 0 || Now - loggedAt >= Reminder;
            _problems[task] = (text, count + 1, isDue ? Now : loggedAt);
            if (isDue) Log(LogEvents.ArchiveFailed, $"The archive's {Name(task)} failed (will retry): {text}");
            // A snapshot or a verification repeats much work.
            return TimeSpan.FromSeconds(Math.Min(count + 1, task == ArchiveTask.Log ? 4 : 60));
        }
    }

    public void Succeeded(ArchiveTask task)
    {
        lock (_gate)
        {
            if (_problems.Remove(task)) Log(LogEvents.ArchiveResumed, $"The archive's {Name(task)} works again");
        }
    }

    public void Log(LogEventType type, string message) => log(new LoggedEvent(type, message));

    private static string Name(ArchiveTask task) => task switch
    {
        ArchiveTask.Log => "log upload",
        ArchiveTask.Snapshot => "snapshot upload",
        _ => "deletion of expired objects",
    };
}
