using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Leases;

/// <summary>A lease that this client relies on; cancelled when it is lost. What changes is guarded by the lock of the
/// <see cref="LeaseKeeper"/>. Never disposed: it has no timer, and applications may keep its token for long.</summary>
/// <param name="id">Its id.</param>
/// <param name="granted">The uid of its grant.</param>
/// <param name="timeToLive">For how long it lives without being kept alive, in milliseconds.</param>
/// <param name="since">When this was asked for last, of what was answered: by the clock of the client, and so before
/// the nodes began to count.</param>
internal sealed class KeptLease(long id, long granted, long timeToLive, long since) : CancellationTokenSource
{
    private long _since = since;

    // Behind Lost; null until the application asks for it.
    private CancellationTokenSource? _signal;

    internal long Id { get; } = id;

    internal long Granted { get; } = granted;

    internal long TimeToLive { get; } = timeToLive;

    /// <summary>When it is to be kept alive again; the end of time if it is not.</summary>
    internal long NextAt { get; set; }

    /// <summary>The time between two renewals, in milliseconds.</summary>
    internal long Interval { get; set; } = timeToLive / 3;

    /// <summary>Whether it is renewed in a request of its own, because a request with several leases was
    /// refused.</summary>
    internal bool IsSuspect { get; set; }

    /// <summary>The refusal by which it was lost; null if there was none.</summary>
    internal NotDoneException? Refusal { get; set; }

    /// <summary>From then on the nodes may have ended it. Clocks run within 10% of each other's rate.</summary>
    internal long EndsAt => _since + TimeToLive - TimeToLive / 10;

    /// <summary>When the whole time to live has passed since the last renewal.</summary>
    internal long ExpiresAt => _since + TimeToLive;

    internal void KeptAlive(long askedAt)
    {
        _since = Math.Max(_since, askedAt);
        if (NextAt != long.MaxValue) NextAt = _since + Interval;
    }

    /// <summary>
    /// The token for the application. Its callbacks may block, so a worker thread cancels it. Only the client registers
    /// callbacks on <see cref="CancellationTokenSource.Token"/>.
    /// </summary>
    internal CancellationToken Lost
    {
        get
        {
            if (_signal is null && Interlocked.CompareExchange(ref _signal, new(), null) is null)
                Token.UnsafeRegister(_ => WorkerThreads.Run(Signal), null);
            WaitForSignal();
            return _signal.Token;
        }
    }

    /// <summary>If the lease has ended, waits the moment until <see cref="Lost"/> shows that. It does not wait for the
    /// callbacks.</summary>
    internal void WaitForSignal()
    {
        if (IsCancellationRequested && Volatile.Read(ref _signal) is { } signal)
            SpinWait.SpinUntil(() => signal.IsCancellationRequested);
    }

    private void Signal()
    {
        try
        {
            _signal!.Cancel();
        }
        catch (AggregateException e)
        {
            // A callback that throws must not end the process. TaskScheduler.UnobservedTaskException reports it.
            _ = Task.FromException(e);
        }
    }
}
