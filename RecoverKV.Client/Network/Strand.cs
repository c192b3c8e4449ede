using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace RecoverKV.Client.Network;

/// <summary>
/// Runs what it is given one after the other, on whatever thread of the pool is free: what reads a socket, decodes,
/// decides, encodes and writes. So a message changes threads where it enters the process and nowhere else; between
/// threads a hop costs more than most of these steps. A node has one. Thread-safe.
/// </summary>
/// <remarks>Nothing on it may block, and nothing may throw: as on the pool itself, that ends the process.</remarks>
/// <param name="schedule">Runs the strand in place of the thread pool. A client passes its event loop.</param>
internal sealed class Strand(Action<IThreadPoolWorkItem>? schedule = null) : IThreadPoolWorkItem
{
    /// <summary>How much it does before other work of the pool gets its turn.</summary>
    internal const int Turn = 64;

    // A quarter of a millisecond. A request of a quiet space waits for several slices on its way.
    private static readonly long TimeSlice = Stopwatch.Frequency / 4000;

    private readonly ConcurrentQueue<IThreadPoolWorkItem> _queue = new();
    private int _taken;

    /// <summary>Whether <see cref="ExecuteHere"/> may use its caller's thread. Turn it off for work that can take long,
    /// because that thread may serve other sockets too.</summary>
    internal bool BorrowsThreads { get; set; } = true;

    /// <summary>Whether it shares the threads fairly with the strands of other key spaces: it borrows none, and ends
    /// its turn after a time slice.</summary>
    internal bool IsTimeSliced { get; set; }

    /// <summary>Runs it after what was given before.</summary>
    internal void Execute(IThreadPoolWorkItem run)
    {
        _queue.Enqueue(run);
        if (Take()) Schedule();
    }

    /// <summary>As <see cref="Execute(IThreadPoolWorkItem)"/>, but if the strand is idle, then before this returns and
    /// on this thread. For threads that hold no lock.</summary>
    /// <param name="run">What is to be run.</param>
    /// <param name="isWanted">Whether this thread has other work by now, and hands the strand on. Null: never.</param>
    internal void ExecuteHere(IThreadPoolWorkItem run, Func<bool>? isWanted = null)
    {
        _queue.Enqueue(run);
        if (!Take()) return;
        if (BorrowsThreads && !IsTimeSliced) Work(isWanted);
        else Schedule();
    }

    void IThreadPoolWorkItem.Execute() => Work(null);

    private bool Take() => Interlocked.Exchange(ref _taken, 1) == 0;

    private void Schedule()
    {
        if (schedule is null) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        else schedule(this);
    }

    private void Work(Func<bool>? isWanted)
    {
        var end = IsTimeSliced ? Stopwatch.GetTimestamp() + TimeSlice : 0;
        for (var done = 0; done < Turn && _queue.TryDequeue(out var run); done++)
        {
            run.Execute();
            if (isWanted?.Invoke() is true || end != 0 && Stopwatch.GetTimestamp() >= end) break;
        }

        // Whoever adds something from here on takes the strand himself; what was added before is seen below.
        Interlocked.Exchange(ref _taken, 0);
        if (!_queue.IsEmpty && Take()) Schedule();
    }

    /// <summary>Lets one asynchronous method after the other go on on the strand, by awaiting it; used by one at a
    /// time.
    /// </summary>
    internal sealed class Entry(Strand strand) : IThreadPoolWorkItem, ICriticalNotifyCompletion
    {
        private Action _next = () => { };

        public bool IsCompleted => false;

        public Entry GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => UnsafeOnCompleted(continuation);

        public void UnsafeOnCompleted(Action continuation)
        {
            _next = continuation;
            strand.ExecuteHere(this);
        }

        public void Execute() => _next();
    }
}
