using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.Threading;

/// <summary>Runs each work item at once, on a thread that has finished its last one or else on a new one. Starting a
/// thread waits for it by yielding, which takes seconds on a machine that is short of CPU time. Thread-safe.</summary>
/// <param name="name">The name of the threads.</param>
/// <param name="maxSpare">How many threads may wait for work.</param>
internal sealed class SpareThreads(string name, int maxSpare) : TaskScheduler
{
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(10);

    private readonly Queue<IThreadPoolWorkItem> _handedOver = new();
    private int _spare;

    /// <summary>Runs work that does not throw. Returns false if the system refuses a further thread.</summary>
    public bool TryRun(IThreadPoolWorkItem work)
    {
        try
        {
            Run(work);
            return true;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            return false;
        }
    }

    private void Run(IThreadPoolWorkItem work)
    {
        lock (_handedOver)
        {
            if (_spare > _handedOver.Count)
            {
                _handedOver.Enqueue(work);
                Monitor.Pulse(_handedOver);
                return;
            }
        }

        new Thread(Work) { IsBackground = true, Name = name }.UnsafeStart(new Queue<IThreadPoolWorkItem>([work]));
    }

    /// <inheritdoc/>
    protected override void QueueTask(Task task) => Run(new QueuedTask(this, task));

    /// <inheritdoc/>
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    /// <inheritdoc/>
    protected override IEnumerable<Task> GetScheduledTasks() => [];

    // A thread that waits must not keep the result of its last task alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void RunNext(Queue<IThreadPoolWorkItem> own) => own.Dequeue().Execute();

    private void Work(object? state)
    {
        var own = (Queue<IThreadPoolWorkItem>)state!;
        do RunNext(own);
        while (TryTake(own));
    }

    private bool TryTake(Queue<IThreadPoolWorkItem> own)
    {
        lock (_handedOver)
        {
            if (_spare == maxSpare) return false;
            _spare++;
            if (_handedOver.Count == 0) Monitor.Wait(_handedOver, Linger);
            _spare--;
            if (_handedOver.TryDequeue(out var work)) own.Enqueue(work);
            return work is not null;
        }
    }

    private sealed class QueuedTask(SpareThreads threads, Task task) : IThreadPoolWorkItem
    {
        public void Execute() => threads.TryExecuteTask(task);
    }
}
