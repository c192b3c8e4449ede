using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>The protocol's view of the journal: it numbers events, knows which are on disk, and holds back whatever
/// must wait for the disk. Not thread-safe.</summary>
/// <param name="context">The replica's context.</param>
/// <param name="last">The number of the event before the first one that will be replayed.</param>
internal sealed class Journal(ProtocolContext context, long last)
{
    // With more events than this waiting for the disk, a replica that is catching up takes no more entries.
    private const int MaxUnsynced = 1024;

    private readonly Queue<(long Number, Action Then)> _waiting = new();
    private readonly Queue<(long Bytes, TimeSpan At)> _unsynced = new();
    private long _unsyncedBytes;
    private (TimeSpan Time, TimeSpan At) _lastSync;

    /// <summary>The number of the last event.</summary>
    public long Last { get; private set; } = last;

    /// <summary>The number of the last event on disk. Invariant: not above <see cref="Last"/>.</summary>
    public long Durable { get; private set; } = last;

    /// <summary>Whether the disk does not keep up.</summary>
    public bool IsBacklogged => Last - Durable >= MaxUnsynced || _unsyncedBytes >= context.Options.CatchUpBytes;

    /// <summary>How long the last complete sync took.</summary>
    public TimeSpan LastSyncTime => _lastSync.Time;

    /// <summary>For how long the oldest event that is not on disk has been waiting.</summary>
    public TimeSpan WaitAt(TimeSpan now) => _unsynced.TryPeek(out var oldest) ? now - oldest.At : TimeSpan.Zero;

    /// <summary>How long a sync takes: the current one so far, or the last one while that is recent.</summary>
    public TimeSpan SyncTimeAt(TimeSpan now, TimeSpan? recent = null) =>
        Times.Max(WaitAt(now), now - _lastSync.At < (recent ?? 4 * _lastSync.Time) ? _lastSync.Time : null);

    /// <summary>Counts an event that was read from the disk.</summary>
    public void Replayed() => Durable = ++Last;

    /// <summary>Has the host write an event, and returns its number.</summary>
    public long Write(Fact fact)
    {
        long bytes = 0;
        if (fact is EntriesAppended { Batch: var batch })
            foreach (var request in batch.Requests.Items()) bytes += request.Encoded.Length;
        _unsynced.Enqueue((bytes, context.Now));
        _unsyncedBytes += bytes;
        context.Emit(new Effect.Journal(++Last, fact));
        return Last;
    }

    /// <summary>Runs the action once all events so far are on disk. The action must check again whatever may have
    /// changed by then.</summary>
    public void WhenDurable(Action then)
    {
        if (Durable == Last) then();
        else _waiting.Enqueue((Last, then));
    }

    /// <summary>All events up to this number are on disk. <see cref="RunWaiting"/> must follow.</summary>
    public void Persisted(long number)
    {
        Durable = number;
        _lastSync = (WaitAt(context.Now), context.Now);
        while (_unsynced.Count > Math.Max(0, Last - Durable)) _unsyncedBytes -= _unsynced.Dequeue().Bytes;
    }

    /// <summary>Runs the actions whose events are on disk.</summary>
    public void RunWaiting()
    {
        while (_waiting.TryPeek(out var next) && next.Number <= Durable) _waiting.Dequeue().Then();
    }

    /// <summary>Drops all waiting actions.</summary>
    public void CancelWaiting() => _waiting.Clear();
}
