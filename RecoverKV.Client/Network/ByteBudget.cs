namespace RecoverKV.Client.Network;

/// <summary>
/// A shared memory budget. Small and large reservations wait in separate FIFO queues, and waiting large ones cannot
/// take the last eighth of the budget. Thread-safe.
/// </summary>
/// <param name="limit">The size of the budget, in bytes.</param>
/// <param name="total">A larger budget from which every reservation is taken too.</param>
internal sealed class ByteBudget(long limit, ByteBudget? total = null)
{
    /// <summary>The maximum size of a small reservation, in bytes.</summary>
    internal const int Small = 128 * 1024;

    // How often a reservation that waits for the total tries the floor again.
    private static readonly TimeSpan FloorRetry = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _small = new(), _large = new();
    private long _limit = limit;
    private long _taken;

    // The part of _taken that waits for the total.
    private long _pending;
    private int _waiting;

    private sealed class Waiter(long bytes) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Bytes => bytes;
    }

    internal long MaxBytes => Volatile.Read(ref _limit);

    /// <summary>The usage up to which the total refuses nothing; nor does it refuse a sole reservation. If null, the
    /// total keeps the same part of itself free as this budget does.</summary>
    internal long? Floor { get; init; }

    /// <summary>Is called on the taker's thread before a reservation that is not small.</summary>
    internal Action? BeforeLarge { get; init; }

    /// <summary>The total usage up to which large reservations are granted.</summary>
    internal long MaxLarge => MaxBytes - MaxBytes / 8;

    /// <summary>The number of bytes currently reserved.</summary>
    internal long Taken => Interlocked.Read(ref _taken);

    /// <summary>The number of queued reservations, with those of the total unless other uses share that.</summary>
    internal int Waiting => Volatile.Read(ref _waiting)
        + (Floor is null ? total?.Waiting ?? 0 : Math.Sign(Interlocked.Read(ref _pending)));

    /// <summary>The number of bytes that both this budget and its total have left. The total does not hold back an
    /// empty budget, so that others cannot stall its owner.</summary>
    internal long Free => Taken == 0 && Floor is null ? MaxBytes
        : Math.Min(MaxBytes - Taken, Math.Max(Floor - Taken ?? long.MinValue, total?.Free ?? long.MaxValue));

    /// <summary>Changes the limit. Reservations above it stay.</summary>
    internal void Resize(long bytes)
    {
        if (Interlocked.Exchange(ref _limit, bytes) >= bytes || Volatile.Read(ref _waiting) == 0) return;
        lock (_gate) Serve();
    }

    /// <summary>Reserves the bytes at once, ahead of any waiters. Returns false if they do not all fit.</summary>
    internal bool TryTake(long bytes) => TryTake(bytes, MaxBytes);

    /// <summary>Reserves the bytes at once, unless the usage would exceed the ceiling.</summary>
    internal bool TryTake(long bytes, long ceiling)
    {
        if (bytes > Small) BeforeLarge?.Invoke();
        if (!TryTakeOwn(bytes, ceiling)) return false;
        if (total is null || TryAddToFloor(bytes, Taken - Interlocked.Read(ref _pending) - bytes)) return true;
        // A ceiling above the limit is for bytes that exist already.
        var ofTotal = Floor is null ? (long)((double)ceiling / MaxBytes * total.MaxBytes)
            : ceiling > MaxBytes ? long.MaxValue / 2
            : total.CeilingFor(bytes);
        if (total.TryTake(bytes, ofTotal)) return true;
        ReturnOwn(bytes);
        return false;
    }

    /// <summary>Counts bytes that are in memory already, even beyond the limit.</summary>
    internal void Add(long bytes)
    {
        if (bytes > Small) BeforeLarge?.Invoke();
        Interlocked.Add(ref _taken, bytes);
        total?.Add(bytes);
    }

    /// <summary>The same within this budget's limit, but even beyond that of the total.</summary>
    internal bool TryAdd(long bytes)
    {
        if (!TryTakeOwn(bytes, MaxBytes)) return false;
        total?.Add(bytes);
        return true;
    }

    /// <summary>
    /// Waits until the bytes are available, and reserves them. The caller must not hold another reservation from this
    /// budget, or two callers could deadlock.
    /// </summary>
    /// <returns>False on a timeout, or if the reservation is too large ever to be granted.</returns>
    internal async ValueTask<bool> TakeAsync(long bytes, TimeSpan timeout, CancellationToken cancellation)
    {
        if (bytes > Small) BeforeLarge?.Invoke();
        var since = TimeProvider.System.GetTimestamp();
        if (!await TakeOwnAsync(bytes, timeout, cancellation).ConfigureAwait(false)) return false;
        if (total is null) return true;
        var isTaken = false;
        Interlocked.Add(ref _pending, bytes);
        try
        {
            while (!TryAddToFloor(bytes, Taken - Interlocked.Read(ref _pending)))
            {
                var left = TimeSpan.FromTicks(Math.Max(0, (timeout - TimeProvider.System.GetElapsedTime(since)).Ticks));
                var isLast = Floor is null || left <= FloorRetry;
                if (await total.TakeAsync(bytes, isLast ? left : FloorRetry, cancellation).ConfigureAwait(false)) break;
                if (isLast) return false;
                // The total has refused at once.
                if (bytes > total.CeilingFor(bytes)) await Task.Delay(FloorRetry, cancellation).ConfigureAwait(false);
            }

            return isTaken = true;
        }
        finally
        {
            Interlocked.Add(ref _pending, -bytes);
            if (!isTaken) ReturnOwn(bytes);
        }
    }

    /// <summary>Releases reserved bytes, and grants the queued reservations that now fit.</summary>
    internal void Return(long bytes)
    {
        total?.Return(bytes);
        ReturnOwn(bytes);
    }

    /// <summary>The total usage up to which a reservation of this size is granted.</summary>
    internal long CeilingFor(long bytes) => bytes <= Small ? MaxBytes : MaxLarge;

    private bool TryAddToFloor(long bytes, long others)
    {
        if (Floor is not { } floor || others > 0 && others + bytes > floor) return false;
        total!.Add(bytes);
        return true;
    }

    private bool TryTakeOwn(long bytes, long ceiling)
    {
        for (var taken = Taken; taken + bytes <= ceiling; taken = Taken)
            if (Interlocked.CompareExchange(ref _taken, taken + bytes, taken) == taken) return true;
        return false;
    }

    private async ValueTask<bool> TakeOwnAsync(long bytes, TimeSpan timeout, CancellationToken cancellation)
    {
        if (Volatile.Read(ref _waiting) == 0 && TryTakeOwn(bytes, CeilingFor(bytes))) return true;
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

    private void ReturnOwn(long bytes)
    {
        Interlocked.Add(ref _taken, -bytes);
        if (Volatile.Read(ref _waiting) == 0) return;
        lock (_gate) Serve();
    }

    private void Serve()
    {
        Serve(_small);
        Serve(_large);
    }

    private void Serve(LinkedList<Waiter> queue)
    {
        while (queue.First?.Value is { } next && TryTakeOwn(next.Bytes, CeilingFor(next.Bytes)))
        {
            queue.RemoveFirst();
            Interlocked.Decrement(ref _waiting);
            next.SetResult();
        }
    }
}
