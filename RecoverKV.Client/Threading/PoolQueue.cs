using System.Collections.Concurrent;

namespace RecoverKV.Client.Threading;

/// <summary>
/// Runs work behind the continuations that wait for the thread pool, which lets a
/// <see cref="Connection.BatchCoalescer"/> collect the next calls of those callers. This only improves batching, so
/// nothing depends on the pool: work that the pool has not started after one full sweep interval runs on the loop, and
/// so does all further work until the pool catches up. Thread-safe.
/// </summary>
/// <param name="loop">The client's loop.</param>
/// <param name="needsSweep">Called when work waits for the pool.</param>
internal sealed class PoolQueue(EventLoop loop, Action needsSweep)
{
    private readonly ConcurrentQueue<Item> _queued = new();
    private volatile Item? _overdue;

    /// <summary>Whether no work waits for a sweep.</summary>
    internal bool IsIdle => _queued.IsEmpty;

    /// <summary>Runs the work exactly once, on the pool or on the loop.</summary>
    internal void Add(IThreadPoolWorkItem work)
    {
        // The loop first completes the calls that have been answered, so that their continuations are ahead.
        if (EventLoop.Current == loop) loop.Post(() => Queue(work));
        else Queue(work);
    }

    /// <summary>Takes over the work that was already waiting at the previous sweep. Called on the loop.</summary>
    internal void Sweep()
    {
        for (var left = _queued.Count; left > 0 && _queued.TryDequeue(out var item); left--)
        {
            if (item.IsReached) continue;
            if (item.WasSwept)
            {
                _overdue = item;
                item.RunOnce();
                continue;
            }

            item.WasSwept = true;
            _queued.Enqueue(item);
        }
    }

    private void Queue(IThreadPoolWorkItem work)
    {
        if (_overdue is { IsReached: false })
        {
            loop.Post(work.Execute);
            return;
        }

        var item = new Item(work);
        _queued.Enqueue(item);
        ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false);
        needsSweep();
    }

    private sealed class Item(IThreadPoolWorkItem work) : IThreadPoolWorkItem
    {
        private IThreadPoolWorkItem? _work = work;
        private volatile bool _isReached;

        /// <summary>Whether the pool has got to it.</summary>
        internal bool IsReached => _isReached;

        internal bool WasSwept { get; set; }

        public void Execute()
        {
            _isReached = true;
            RunOnce();
        }

        internal void RunOnce() => Interlocked.Exchange(ref _work, null)?.Execute();
    }
}
