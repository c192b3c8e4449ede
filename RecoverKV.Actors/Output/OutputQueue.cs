using RecoverKV.Client.Threading;

namespace RecoverKV.Actors.Output;

/// <summary>
/// A bounded queue in front of an output that may block or fail. A thread of its own writes the items, so callers never
/// wait. Items that do not fit, or whose write throws, are counted, and the count is written in their place as soon as
/// the output accepts it. The thread starts with the first item and sleeps while there is none. Thread-safe.
/// </summary>
/// <param name="write">Writes one item.</param>
/// <param name="dropped">Creates the item that reports how many were dropped.</param>
/// <param name="capacity">How many items may wait.</param>
internal sealed class OutputQueue<T>(Action<T> write, Func<long, T> dropped, int capacity = 1000) where T : class
{
    private readonly object _gate = new();
    private readonly Queue<(long DroppedBefore, T? Item)> _items = [];
    private bool _hasThread;
    private bool _isWriting;
    private bool _isClosed;

    // Dropped after the last item in the queue.
    private long _overflow;

    // Dropped and not reported yet. Only the writing thread uses it.
    private long _unreported;
    private bool _hasLastWriteFailed;

    /// <summary>Whether the last item was not written, because its write threw or no thread could be started. An output
    /// that is only slow has not failed.</summary>
    public bool HasFailed
    {
        get
        {
            lock (_gate) return _items.Count > 0 ? !_hasThread : !_isWriting && _hasLastWriteFailed;
        }
    }

    /// <summary>Adds an item. Never blocks and never throws.</summary>
    public void Add(T item) => Add(item, evenIfFull: false);

    /// <summary>Adds an item, optionally beyond the capacity. Never blocks and never throws.</summary>
    public void Add(T item, bool evenIfFull)
    {
        lock (_gate)
        {
            if (_items.Count < capacity || evenIfFull) Enqueue(item);
            else _overflow++;
            if (!_hasThread) StartThread();
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Waits until all items are written; false if that takes too long.</summary>
    public bool Flush(TimeSpan timeout)
    {
        var end = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        lock (_gate)
        {
            while (_isWriting || _items.Count > 0)
            {
                var left = end - Environment.TickCount64;
                if (left <= 0 || !_hasThread) return false;
                Monitor.Wait(_gate, TimeSpan.FromMilliseconds(left));
            }

            return true;
        }
    }

    /// <summary>Like <see cref="Flush"/>, and from now on the thread ends whenever the queue is empty.</summary>
    public bool Close(TimeSpan timeout)
    {
        lock (_gate)
        {
            _isClosed = true;
            Monitor.PulseAll(_gate);
        }

        return Flush(timeout);
    }

    private void Enqueue(T? item)
    {
        _items.Enqueue((_overflow, item));
        _overflow = 0;
    }

    // Without the caller's execution context, whose logging scopes would apply to all later items. If the thread is
    // refused, the next item tries again.
    private void StartThread() =>
        _hasThread = OptionalThread.TryStart(new Thread(Run) { IsBackground = true, Name = "output" });

    private void Run()
    {
        while (Take() is var (droppedBefore, item))
        {
            _unreported += droppedBefore;
            if (_unreported > 0 && TryWrite(dropped(_unreported))) _unreported = 0;
            if (item is null) continue;
            _hasLastWriteFailed = !TryWrite(item);
            if (_hasLastWriteFailed) _unreported++;
        }
    }

    private (long DroppedBefore, T? Item)? Take()
    {
        lock (_gate)
        {
            if (_items.Count == 0 && _overflow > 0) Enqueue(null);
            _isWriting = false;
            Monitor.PulseAll(_gate);
            while (_items.Count == 0 && !_isClosed) Monitor.Wait(_gate);
            _hasThread = _isWriting = _items.TryDequeue(out var next);
            return _hasThread ? next : null;
        }
    }

    private bool TryWrite(T item)
    {
        try
        {
            write(item);
            return true;
        }
        catch (Exception)
        {
            // A logging provider may throw anything, and the log is the only place where that could be reported.
            return false;
        }
    }
}
