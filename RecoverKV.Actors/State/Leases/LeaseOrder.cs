namespace RecoverKV.Actors.State;

/// <summary>
/// R10: a linked list of the leases in insertion order. A capture can walk it in steps while leases are added and
/// removed. There may be one lease per key, which is too many to copy. Not thread-safe.
/// </summary>
internal sealed class LeaseOrder
{
    private Lease? _first, _last;
    private long _added;

    // The current walk: its next lease, the number of its last one, and the leases removed before it reached them.
    private Lease? _next;
    private long _end;
    private Queue<Lease> _removed = new();

    /// <summary>Appends a lease.</summary>
    public void Add(Lease lease)
    {
        (lease.Number, lease.Previous) = (++_added, _last);
        if (_last is null) _first = lease;
        else _last.Next = lease;
        _last = lease;
    }

    /// <summary>Removes a lease, which must be in the list.</summary>
    public void Remove(Lease lease)
    {
        if (lease.Number >= _next?.Number && lease.Number <= _end) _removed.Enqueue(lease);
        if (lease == _next) _next = lease.Next;
        if (lease.Previous is null) _first = lease.Next;
        else lease.Previous.Next = lease.Next;
        if (lease.Next is null) _last = lease.Previous;
        else lease.Next.Previous = lease.Previous;
        (lease.Previous, lease.Next) = (null, null);
    }

    /// <summary>
    /// Enumerates the leases that exist now, regardless of later changes. Only one walk may be in progress.
    /// </summary>
    public IEnumerable<Lease> Walk()
    {
        (_next, _end, _removed) = (_first, _added, new());
        return Rest();
    }

    /// <summary>Abandons the current walk.</summary>
    public void EndWalk() => (_next, _removed) = (null, new());

    private IEnumerable<Lease> Rest()
    {
        while (_next is { } lease && lease.Number <= _end)
        {
            _next = lease.Next;
            yield return lease;
        }

        _next = null;
        while (_removed.TryDequeue(out var lease)) yield return lease;
        EndWalk();
    }
}
