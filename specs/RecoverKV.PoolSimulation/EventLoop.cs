namespace RecoverKV.PoolSimulation;

/// <summary>Virtual time, and the work that is due in it. All of a simulation runs on one thread.</summary>
internal sealed class EventLoop
{
    private readonly PriorityQueue<(VirtualProcess Process, Action Work), (long Due, long Number)> _queue = new();
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private long _added;
    private volatile string? _escape;

    public TimeSpan Now { get; private set; } = TimeSpan.FromSeconds(1);

    public void Add(VirtualProcess process, TimeSpan delay, Action work)
    {
        if (Environment.CurrentManagedThreadId != _thread) _escape = Environment.StackTrace;
        else _queue.Enqueue((process, work), ((Now + delay).Ticks, _added++));
    }

    public void RunUntil(Task end)
    {
        var outer = SynchronizationContext.Current;
        try
        {
            while (!end.IsCompleted && _queue.TryDequeue(out var next, out var at))
            {
                if (_escape is not null) throw new InvalidOperationException($"work has left the thread: {_escape}");
                Now = TimeSpan.FromTicks(at.Due);
                SynchronizationContext.SetSynchronizationContext(next.Process);
                if (next.Process.IsAlive) next.Work();
            }
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
        }

        if (end.Exception is { } failure) throw failure;
    }
}
