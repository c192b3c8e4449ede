namespace RecoverKV.Client.Network;

/// <summary>Memory that many holders share. Those who wait for it are served in order. Small amounts have a queue of
/// their own, and an eighth of the budget that large ones cannot take. Thread-safe.</summary>
/// <param name="limit">How many bytes there are.</param>
internal sealed class ByteBudget(long limit)
{
    /// <summary>The largest amount that is small.</summary>
    internal const int Small = 128 * 1024;

    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _small = new(), _large = new();
    private long _taken;
    private int _waiting;

    private sealed class Waiter(long bytes) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Bytes => bytes;
    }

    /// <summary>How many bytes there are.</summary>
    internal long MaxBytes => limit;

    /// <summary>How many bytes large amounts may take together.</summary>
    internal long MaxLarge => limit - limit / 8;

    /// <summary>How many bytes are taken.</summary>
    internal long Taken => Interlocked.Read(ref _taken);

    /// <summary>How many holders wait.</summary>
    internal int Waiting => Volatile.Read(ref _waiting);

    /// <summary>Takes this many bytes, ahead of those who wait; or none, and returns false.</summary>
    internal bool TryTake(long bytes) => TryTake(bytes, limit);

    /// <summary>The same, but only while the total stays within a ceiling.</summary>
    internal bool TryTake(long bytes, long ceiling)
    {
        for (var taken = Taken; taken + bytes <= ceiling; taken = Taken)
            if (Interlocked.CompareExchange(ref _taken, taken + bytes, taken) == taken) return true;
        return false;
    }

    /// <summary>Takes this many bytes once they are free. The caller must hold none of this budget meanwhile, or two
    /// callers could wait for each other.</summary>
    /// <returns>False if the time has run out.</returns>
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

    /// <summary>Gives bytes back.</summary>
    internal void Return(long bytes)
    {
        Interlocked.Add(ref _taken, -bytes);
        if (Waiting == 0) return;
        lock (_gate) Serve();
    }

    /// <summary>The total up to which a holder of this many bytes is served.</summary>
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
