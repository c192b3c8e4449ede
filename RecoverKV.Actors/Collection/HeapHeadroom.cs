namespace RecoverKV.Actors.Collection;

/// <summary>
/// Collects garbage before it fills a limited heap. .NET would collect at the limit, but that collection keeps the
/// regions that it frees committed, so an allocation that needs a new page elsewhere can still fail. The replicas and
/// large reservations drive the checks, because they fill the heap faster than a timer fires. Thread-safe.
/// </summary>
/// <param name="limit">The heap limit.</param>
/// <param name="allocated">All bytes allocated so far, which must be cheap to read.</param>
/// <param name="heapBytes">The size of the heap's objects, with the garbage.</param>
/// <param name="collect">A blocking collection of all generations.</param>
internal sealed class HeapHeadroom(long limit, Func<long> allocated, Func<long> heapBytes, Action collect)
{
    private const long MiB = 1024 * 1024;
    private const long CheckBytes = MiB, MinGrowth = 8 * MiB;

    // A collection pauses the node, so a heap below this size gets none.
    private readonly long _near = limit - Math.Max(128 * MiB, limit / 8);
    private readonly Lock _gate = new();
    private long _checkedAt;

    // The smallest heap since the last collection, which is about what is alive.
    private long _least;

    // The committed bytes without objects that the last decommit has left.
    private long _unused;

    /// <summary>An upper bound of the committed memory, which is what the limit applies to.</summary>
    public Func<long> Committed { get; init; } = static () => 0;

    /// <summary>A collection that also returns all free regions to the system.</summary>
    public Action Decommit { get; init; } = static () => { };

    /// <summary>Collects if the heap is near its limit, and has grown by half of what was free. Decommits if free
    /// regions take the rest.</summary>
    public void Check()
    {
        var now = allocated();
        if (now - Volatile.Read(ref _checkedAt) < CheckBytes) return;
        lock (_gate)
        {
            Volatile.Write(ref _checkedAt, now);
            var bytes = heapBytes();
            _least = Math.Min(_least, bytes);
            var committed = Committed();
            if (committed > limit - MinGrowth && committed - bytes > _unused + Math.Max(MinGrowth, limit / 16))
            {
                Decommit();
                _least = heapBytes();
                _unused = Committed() - _least;
            }
            else if (bytes >= _near && bytes - _least >= Math.Max(MinGrowth, (limit - _least) / 2))
            {
                collect();
                _least = heapBytes();
            }
        }
    }
}
