namespace RecoverKV.Client.Threading;

/// <summary>Timers that fire on an event loop, for the methods of .NET that take a <see cref="TimeProvider"/>. Those of
/// the system need the thread pool. Thread-safe.</summary>
internal sealed class EventLoopTime(EventLoop loop) : TimeProvider
{
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new LoopTimer(loop, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class LoopTimer(EventLoop loop, Action fire) : ITimer
    {
        private readonly Lock _gate = new();
        private IDisposable? _next;
        private bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_gate)
            {
                _next?.Dispose();
                _next = _isDisposed || dueTime < TimeSpan.Zero ? null : loop.After(dueTime, () =>
                {
                    if (period <= TimeSpan.Zero || Change(period, period)) fire();
                });
                return !_isDisposed;
            }
        }

        public void Dispose()
        {
            lock (_gate) _isDisposed = true;
            Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
