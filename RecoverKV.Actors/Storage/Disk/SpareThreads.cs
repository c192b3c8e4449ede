namespace RecoverKV.Actors.Storage.Disk;

/// <summary>Runs each task at once, on a thread that has finished its last one or else on a new one. Starting a thread
/// waits for it by yielding, which takes seconds on a machine that is short of CPU time. Thread-safe.</summary>
internal sealed class SpareThreads : TaskScheduler
{
    public static readonly SpareThreads Instance = new();

    private const int MaxSpare = 4;
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(10);

    private readonly Queue<Task> _handedOver = new();
    private int _spare;

    /// <inheritdoc/>
    protected override void QueueTask(Task task)
    {
        lock (_handedOver)
        {
            if (_spare > _handedOver.Count)
            {
                _handedOver.Enqueue(task);
                Monitor.Pulse(_handedOver);
                return;
            }
        }

        new Thread(Work) { IsBackground = true, Name = "disk work" }.UnsafeStart(new Queue<Task>([task]));
    }

    /// <inheritdoc/>
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    /// <inheritdoc/>
    protected override IEnumerable<Task> GetScheduledTasks() => [];

    // A thread that waits must not keep the result of its last task alive.
    private void Work(object? state)
    {
        var own = (Queue<Task>)state!;
        do Run(own);
        while (TryTake(own));
    }

    private void Run(Queue<Task> own) => TryExecuteTask(own.Dequeue());

    private bool TryTake(Queue<Task> own)
    {
        lock (_handedOver)
        {
            if (_spare == MaxSpare) return false;
            _spare++;
            if (_handedOver.Count == 0) Monitor.Wait(_handedOver, Linger);
            _spare--;
            if (_handedOver.TryDequeue(out var task)) own.Enqueue(task);
            return task is not null;
        }
    }
}
