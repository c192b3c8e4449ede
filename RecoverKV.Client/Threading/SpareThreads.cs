using System.Runtime.CompilerServices;

namespace RecoverKV.Client.Threading;

/// <summary>Runs each work item at once, on a thread that has finished its last one or else on a new one. Starting a
/// thread waits for it by yielding, which takes seconds on a machine that is short of CPU time. Thread-safe.</summary>
/// <param name="name">The name of the threads.</param>
/// <param name="maxSpare">How many threads may wait for work.</param>
/// <param name="linger">For how long each waits before it ends.</param>
/// <param name="context">The synchronization context of the threads.</param>
internal sealed class SpareThreads(string name, int maxSpare, TimeSpan linger, SynchronizationContext? context = null)
    : TaskScheduler
{
    private readonly Queue<Action> _handedOver = new();
    private int _spare;

    /// <summary>Runs work that does not throw. Returns false if the system refuses a further thread.</summary>
    public bool TryRun(Action work) => TryHandOver(work) || OptionalThread.TryStart(NewThread(work));

    /// <summary>Runs work that does not throw.</summary>
    public void Run(Action work)
    {
        if (!TryHandOver(work)) NewThread(work).UnsafeStart();
    }

    /// <inheritdoc/>
    protected override void QueueTask(Task task) => Run(() => TryExecuteTask(task));

    /// <inheritdoc/>
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

    /// <inheritdoc/>
    protected override IEnumerable<Task> GetScheduledTasks() => [];

    // A thread that waits must not keep the result of its last task alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void RunNext(Queue<Action> own) => own.Dequeue().Invoke();

    private bool TryHandOver(Action work)
    {
        lock (_handedOver)
        {
            if (_spare <= _handedOver.Count) return false;
            _handedOver.Enqueue(work);
            Monitor.Pulse(_handedOver);
            return true;
        }
    }

    private Thread NewThread(Action work)
    {
        var own = new Queue<Action>([work]);
        return new Thread(() => Work(own)) { IsBackground = true, Name = name };
    }

    private void Work(Queue<Action> own)
    {
        SynchronizationContext.SetSynchronizationContext(context);
        do RunNext(own);
        while (TryTake(own));
    }

    private bool TryTake(Queue<Action> own)
    {
        lock (_handedOver)
        {
            if (_spare == maxSpare) return false;
            _spare++;
            if (_handedOver.Count == 0) Monitor.Wait(_handedOver, linger);
            _spare--;
            if (_handedOver.TryDequeue(out var work)) own.Enqueue(work);
            return work is not null;
        }
    }
}
