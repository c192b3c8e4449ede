namespace RecoverKV.Client.Coordination;

/// <summary>Options for acquiring and holding a lock or the leadership of an election.</summary>
public sealed record LockOptions
{
    /// <summary>
    /// The time to live of the underlying lease: how soon another client takes over after this process has died. The
    /// default is 10 seconds. A lease of less than a few seconds can also be lost during a failover.
    /// </summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long to wait while another client is the holder. Zero means not to wait. Null, the default, and
    /// <see cref="Timeout.InfiniteTimeSpan"/> mean to wait indefinitely, also while the cluster is down.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan? Wait
    {
        get;
        init
        {
            if (value == Timeout.InfiniteTimeSpan) value = null;
            if (value is { } wait) ArgumentOutOfRangeException.ThrowIfLessThan(wait, TimeSpan.Zero, nameof(Wait));
            field = value;
        }
    }

    /// <summary>Whether an outage ends the call until it has joined the queue once.</summary>
    internal bool FailsUntilQueued { get; init; }

    /// <summary>Whether a lost lease is revoked only by its disposal, and not already when it is overdue.</summary>
    internal bool AwaitsDisposal { get; init; }

    /// <summary>Called with the lease each time that the call has joined the queue.</summary>
    internal Action<Lease>? Queued { get; init; }
}
