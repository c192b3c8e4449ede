namespace RecoverKV.Client.Network;

/// <summary>
/// A shared memory budget. Small and large reservations wait in separate FIFO queues, and waiting large ones cannot
/// take the last eighth of the budget. Thread-safe.
/// </summary>
/// <param name="limit">The size of the budget, in bytes.</param>
internal sealed class ByteBudget(long limit)
{
    /// <summary>The maximum size of a small reservation, in bytes.</summary>
    internal const int Small = 128 * 1024;

    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _small = new(), _large = new();
    private long _taken;
    private int _waiting;

    private sealed class Waiter(long bytes) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Bytes => bytes;
    }

    internal long MaxBytes => limit;

    /// <summary>The total usage up to which large reservations are granted.</summary>
    internal long MaxLarge => limit - limit / 8;

    /// <summary>The number of bytes currently reserved.</summary>
    internal long Taken => Interlocked.Read(ref _taken);

    /// <summary>The number of queued reservations.</summary>
    internal int Waiting => Volatile.Read(ref _waiting);

    /// <summary>Reserves the bytes at once, ahead of any waiters. Returns false if they do not all fit.</summary>
    internal bool TryTake(long bytes) => TryTake(bytes, limit);

    /// <summary>Reserves the bytes at once, unless the total usage would exceed the ceiling.</summary>
    internal bool TryTake(long bytes, long ceiling)
    {
        for (var taken = Taken; taken + bytes <= ceiling; taken = Taken)
            if (Interlocked.CompareExchange(ref _taken, taken + bytes, taken) == taken) return true;
        return false;
    }

    /// <summary>
    /// Waits until the bytes are available, and reserves them. The caller must not hold another reservation from this
    /// budget, or two callers could deadlock.
    /// </summary>
    /// <returns>False on a timeout, or if the reservation is too large ever to be granted.</returns>
    internal async ValueTask<bool> TakeAsync(long bytes, TimeSpan timeout, CancellationToken cancellation)
    {
        if (Waiting == 0 && TryTake(bytes, CeilingFor(bytes))) return true;
        if (bytes > CeilingFor(bytes)) return false;
        var place = new LinkedListNode<Waiter>(new Waiter(bytes));
        lock (_gate)
        {
            (bytes <= Small ? _small : _large).AddLast(place);
            Interlocked.Increment(ref _waiting);
            Serve();
        }

        await place.Value.Task.WaitAsync(timeout, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            if (place.List is not { } queue) return true;
            queue.Remove(place);
            Interlocked.Decrement(ref _waiting);
            Serve();
        }

        cancellation.ThrowIfCancellationRequested();
        return false;
    }

    /// <summary>Releases reserved bytes, and grants the queued reservations that now fit.</summary>
    internal void Return(long bytes)
    {
        Interlocked.Add(ref _taken, -bytes);
        if (Waiting == 0) return;
        lock (_gate) Serve();
    }

    /// <summary>The total usage up to which a reservation of this size is granted.</summary>
    internal long CeilingFor(long bytes) => bytes <= Small ? limit : MaxLarge;

    private void Serve()
    {
        Serve(_small);
        Serve(_large);
    }

    private void Serve(LinkedList<Waiter> queue)
    {
        while (queue.First?.Value is { } next && TryTake(next.Bytes, CeilingFor(next.Bytes)))
        {
            queue.RemoveFirst();
            Interlocked.Decrement(ref _waiting);
            next.SetResult();
        }
    }
}
