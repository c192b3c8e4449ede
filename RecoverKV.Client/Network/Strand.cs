using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Network;

/// <summary>
/// A serial executor: it runs work items one at a time, in order, on the thread pool. A node reads, decodes, handles,
/// encodes and sends messages on one strand. A message therefore changes threads only when it enters the process, which
/// matters because a thread switch costs more than most of these steps. Thread-safe.
/// </summary>
/// <remarks>Work items must not block or throw. As on the thread pool, an exception ends the process.</remarks>
/// <param name="schedule">Runs the strand in place of the thread pool. A client passes its event loop.</param>
internal sealed class Strand(Action<IThreadPoolWorkItem>? schedule = null) : IThreadPoolWorkItem
{
    /// <summary>The maximum number of work items in one turn, after which the strand yields its thread.</summary>
    internal const int Turn = 64;

    // A quarter of a millisecond. It is short because a request to a quiet key space waits for several slices.
    private static readonly long TimeSlice = Stopwatch.Frequency / 4000;

    private readonly ConcurrentQueue<IThreadPoolWorkItem> _queue = new();
    private int _taken;

    /// <summary>Whether it shares the threads fairly with the strands of other key spaces: it borrows none, and ends
    /// its turn after a time slice.</summary>
    internal bool IsTimeSliced { get; init; }

    /// <summary>A loop whose thread it never borrows, because other strands depend on that.</summary>
    internal EventLoop? Spared { get; init; }

    /// <summary>Queues a work item to run after all earlier ones.</summary>
    internal void Execute(IThreadPoolWorkItem run)
    {
        _queue.Enqueue(run);
        if (Take()) Schedule();
    }

    /// <summary>
    /// Like <see cref="Execute(IThreadPoolWorkItem)"/>, but runs a turn on the calling thread if the strand is idle and
    /// may borrow threads. The caller must hold no lock.
    /// </summary>
    /// <param name="run">The work item.</param>
    /// <param name="isWanted">If given, it is called after each item. It returns true if the calling thread has other
    /// work, which ends the turn early.</param>
    internal void ExecuteHere(IThreadPoolWorkItem run, Func<bool>? isWanted = null)
    {
        _queue.Enqueue(run);
        if (!Take()) return;
        if (!IsTimeSliced && (Spared is null || Spared != EventLoop.Current)) Work(isWanted);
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

        // After this release, a producer acquires the strand itself. The check below finds items queued before it.
        Interlocked.Exchange(ref _taken, 0);
        if (!_queue.IsEmpty && Take()) Schedule();
    }

    /// <summary>
    /// A reusable awaitable that resumes an async method on the strand. Only one method may await it at a time.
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

        // The method may go on to wait for a socket on an event loop.
        public void Execute() => ClientCall.Start(_next);
    }
}
