namespace RecoverKV.Actors.Protocol.Sequencing;

/// <summary>R10: holds the clients' batches back while they exceed the rate that the sender of a state transfer asks
/// for. Whatever that rate is, it holds for less than half of each cycle, and not at all if a write has waited for a
/// whole one. Writers thus keep half of their speed, and no write waits a second for it. Not thread-safe.</summary>
internal sealed class WriteBrake(ProtocolContext context)
{
    // A tick ends the hold, up to 30 ms later.
    private static readonly TimeSpan Cycle = TimeSpan.FromMilliseconds(400), Hold = TimeSpan.FromMilliseconds(170);

    private TimeSpan _cycleAt = context.Now, _holdsUntil = Times.Never;
    private long _bytes;
    private Uid _queuedUpTo;

    /// <summary>Whether the clients' next batch has to wait.</summary>
    public bool Holds => context.Now < _holdsUntil;

    public void Sent(long bytes) => _bytes += bytes;

    /// <summary>Time has passed.</summary>
    /// <param name="rate">The lowest rate that is asked for; 0 if none is.</param>
    /// <param name="last">The last uid that has been sent.</param>
    /// <param name="queued">How many requests wait for the next ones.</param>
    public void Tick(long rate, Uid last, int queued)
    {
        var elapsed = context.Now - _cycleAt;
        if (elapsed < Cycle) return;
        // Nodes that are short of CPU time tick too rarely to end a hold.
        if (rate > 0 && _bytes > rate * elapsed.TotalSeconds && last >= _queuedUpTo && !context.Timing.IsLate)
            _holdsUntil = context.Now + Hold;
        (_cycleAt, _bytes, _queuedUpTo) = (context.Now, 0, last + queued);
    }
}
