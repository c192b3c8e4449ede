namespace RecoverKV.Actors.Protocol.Sequencing;

/// <summary>R5: whether the lease time of a view fits its heartbeat rounds. An echo is two round trips old when it
/// arrives, so a shorter lease time than that would serve no read. Not thread-safe.</summary>
internal sealed class LeaseFit(ProtocolContext context, TimeSpan leaseTime)
{
    /// <summary>The round trips in a lease time that is longer than the configured one.</summary>
    public const int RoundTrips = 5;

    private TimeSpan? _slowSince;
    private TimeSpan _fastSince = context.Now;
    private TimeSpan _completedAt = context.Now;

    public TimeSpan LeaseTime => leaseTime;

    /// <summary>By how much it exceeds the configured lease time. The silence limit grows by as much.</summary>
    public TimeSpan Stretch { get; } = Times.Max(TimeSpan.Zero, leaseTime - context.Options.Lease);

    /// <summary>The lease time that the next view should have; null if this one fits.</summary>
    public TimeSpan? Wanted { get; private set; }

    /// <summary>A majority has acknowledged a round after this time.</summary>
    public void RoundTook(TimeSpan time)
    {
        var (now, needed) = (context.Now, RoundTrips * time);
        _slowSince = needed > 1.25 * leaseTime ? _slowSince ?? now : null;
        // Rounds are quick between the pauses of a process.
        var wasPaused = now - _completedAt > Times.Max(context.Options.Lease, 2 * context.Options.RestInterval);
        if (needed > leaseTime / 2 || wasPaused) _fastSince = now;
        _completedAt = now;
        var isTooLong = Stretch > TimeSpan.Zero && now - _fastSince > 10 * context.Options.Lease;
        Wanted = isTooLong || now - _slowSince > 2 * leaseTime ? needed : null;
    }
}
