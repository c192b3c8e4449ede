namespace RecoverKV.PoolSimulation;

/// <summary>Runs asynchronous code in virtual time. Once it is killed, none of its awaits returns.</summary>
internal sealed class VirtualProcess(EventLoop loop) : SynchronizationContext
{
    public bool IsAlive { get; private set; } = true;

    public TimeProvider Time => field ??= new Clock(loop, this);

    public void Kill() => IsAlive = false;

    public override void Post(SendOrPostCallback d, object? state) => After(0, () => d(state));

    public void After(double seconds, Action work) => loop.Add(this, TimeSpan.FromSeconds(seconds), work);

    public Task DelayAsync(double seconds)
    {
        var done = new TaskCompletionSource();
        After(seconds, done.SetResult);
        return done.Task;
    }

    public Task<T> RunAsync<T>(Func<T> work, double delay = 0)
    {
        var done = new TaskCompletionSource<T>();
        After(delay, () => done.SetResult(work()));
        return done.Task;
    }

    /// <summary>Starts work whose failure ends the simulation.</summary>
    public void Start(Func<Task> work)
    {
        After(0, () => _ = ObserveAsync());

        async Task ObserveAsync()
        {
            try
            {
                await work();
            }
            catch (Exception e)
            {
                After(0, () => throw new InvalidOperationException("background work has failed", e));
            }
        }
    }

    private sealed class Clock(EventLoop loop, VirtualProcess process) : TimeProvider
    {
        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => loop.Now.Ticks;

        public override DateTimeOffset GetUtcNow() => new DateTimeOffset(2027, 6, 1, 0, 0, 0, default) + loop.Now;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = new OneShot();
            if (dueTime != Timeout.InfiniteTimeSpan)
                loop.Add(process, dueTime, () => (timer.IsDisposed ? null : callback)?.Invoke(state));
            return timer;
        }
    }

    private sealed class OneShot : ITimer
    {
        public bool IsDisposed { get; private set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => throw new NotSupportedException();

        public void Dispose() => IsDisposed = true;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
