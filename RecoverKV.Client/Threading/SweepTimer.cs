namespace RecoverKV.Client.Threading;

/// <summary>Runs a client's sweep on its loop: every <see cref="Timing.Sweep"/> while a call needs it, and otherwise
/// only to refresh the view. Thread-safe.</summary>
/// <param name="loop">The client's loop.</param>
/// <param name="idleInterval">The time between two sweeps of an idle client.</param>
/// <param name="sweep">The sweep. It returns false to end the timer.</param>
/// <param name="isIdle">Whether nothing waits for a sweep. Whoever changes that calls <see cref="Wake"/>
/// afterwards.</param>
internal sealed class SweepTimer(EventLoop loop, TimeSpan idleInterval, Func<bool> sweep, Func<bool> isIdle)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(Timing.Sweep);

    private bool _isSleeping = true;
    private IDisposable? _idleTimer;

    /// <summary>Makes sure that a sweep follows soon. The first call starts the timer.</summary>
    internal void Wake()
    {
        if (TryWake()) loop.After(Interval, Run);
    }

    private bool TryWake() => Volatile.Read(ref _isSleeping) && Interlocked.Exchange(ref _isSleeping, false);

    private void Run()
    {
        _idleTimer?.Dispose();
        if (!sweep()) return;
        // A call that begins from here on wakes the timer, and the check below sees any that began earlier.
        Interlocked.Exchange(ref _isSleeping, true);
        if (isIdle()) _idleTimer = loop.After(idleInterval, RunIfSleeping);
        else Wake();
    }

    private void RunIfSleeping()
    {
        if (TryWake()) Run();
    }
}
