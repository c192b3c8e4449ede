namespace RecoverKV.Actors.State;

/// <summary>
/// R10: the leases in the order in which they came, so that a capture can go through all of them step by step while
/// others come and go: there may be one for each key, too many for a copy. Not thread-safe.
/// </summary>
internal sealed class LeaseOrder
{
    private Lease? _first, _last;
    private long _added;

    // Of the walk under way: where it is, the number of its last one, and those that went before their turn.
    private Lease? _next;
    private long _end;
    private Queue<Lease> _gone = new();

    /// <summary>Adds one behind all others.</summary>
    public void Add(Lease lease)
    {
        (lease.Number, lease.Before) = (++_added, _last);
        if (_last is null) _first = lease;
        else _last.Behind = lease;
        _last = lease;
    }

    /// <summary>Takes one out that is there.</summary>
    public void Remove(Lease lease)
    {
        if (lease.Number >= _next?.Number && lease.Number <= _end) _gone.Enqueue(lease);
        if (lease == _next) _next = lease.Behind;
        if (lease.Before is null) _first = lease.Behind;
        else lease.Before.Behind = lease.Behind;
        if (lease.Behind is null) _last = lease.Before;
        else lease.Behind.Before = lease.Before;
        (lease.Before, lease.Behind) = (null, null);
    }

    /// <summary>All that there are now, whatever changes until they are gone through. One walk at a time.</summary>
    public IEnumerable<Lease> Walk()
    {
        (_next, _end, _gone) = (_first, _added, new());
        return Rest();
    }

    /// <summary>The walk under way is given up.</summary>
    public void EndWalk() => (_next, _gone) = (null, new());

    private IEnumerable<Lease> Rest()
    {
        while (_next is { } lease && lease.Number <= _end)
        {
            _next = lease.Behind;
            yield return lease;
        }

        _next = null;
        while (_gone.TryDequeue(out var lease)) yield return lease;
        EndWalk();
    }
}
