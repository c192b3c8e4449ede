using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R5: the keys of writes that this replica has acknowledged but does not know to be committed. Such a write may
/// already be committed elsewhere, so a read of its key waits. Not thread-safe.
/// </summary>
/// <param name="isLeased">Whether a key has a lease in the applied state.</param>
internal sealed class DirtyKeys(Func<Key, bool> isLeased)
{
    // Each read is compared with every expected range, so their number is bounded. Further ones block all keys.
    private const int MaxRanges = 16;

    // The requests added since the last read. Their keys are indexed only when a read arrives.
    private readonly Queue<(Uid Uid, WriteRequest Request)> _unread = new();
    private readonly Dictionary<Key, Uid> _lastOf = [];
    private readonly Queue<(Uid Uid, KeyRange Range)> _ranges = new();
    private Uid _lastOfAny;
    private Uid _lastLeaseEnd;

    /// <summary>Expects a request at a uid, which must be higher than all earlier ones.</summary>
    public void Add(Uid uid, WriteRequest request) => _unread.Enqueue((uid, request));

    private void AddKeys(Uid uid, WriteRequest request)
    {
        var operations = request.Operations;
        for (var i = 0; i < operations.Length; i++) _lastOf[operations[i].Key] = uid;
        if (request.Command is RevokeLease or EndLeases) _lastLeaseEnd = uid;
        if (request.Command is not Transaction transaction) return;
        foreach (var (key, range) in WrittenBy(transaction))
        {
            if (key is { } single) _lastOf[single] = uid;
            else if (_ranges.Count < MaxRanges) _ranges.Enqueue((uid, range));
            else _lastOfAny = uid;
        }
    }

    /// <summary>Stops expecting the request at this uid and all earlier ones.</summary>
    public void Remove(Uid uid, WriteRequest request)
    {
        while (_unread.TryPeek(out var first) && first.Uid <= uid) _unread.Dequeue();
        while (_ranges.TryPeek(out var first) && first.Uid <= uid) _ranges.Dequeue();
        if (_lastOf.Count == 0) return;
        var operations = request.Operations;
        for (var i = 0; i < operations.Length; i++) Remove(uid, operations[i].Key);
        if (request.Command is not Transaction transaction) return;
        foreach (var (key, _) in WrittenBy(transaction))
            if (key is { } single) Remove(uid, single);
    }

    private void Remove(Uid uid, Key key)
    {
        if (_lastOf.TryGetValue(key, out var last) && last <= uid) _lastOf.Remove(key);
    }

    public void Clear()
    {
        _unread.Clear();
        _lastOf.Clear();
        _ranges.Clear();
        _lastOfAny = _lastLeaseEnd = Uid.Zero;
    }

    /// <summary>The last expected uid that may write a key of the read; an applied uid if there is none.</summary>
    public Uid LastOf(Read read, Uid applied)
    {
        while (_unread.TryDequeue(out var next)) AddKeys(next.Uid, next.Request);
        var last = _lastOfAny;
        var leaseEnds = _lastLeaseEnd > applied;
        if (_lastOf.Count == 0 && _ranges.Count == 0 && !leaseEnds) return last;
        foreach (var key in read.Keys)
        {
            var isWritten = _lastOf.TryGetValue(key, out var written);
            if (isWritten) last = Uid.Max(last, written);
            // An expected write may attach the key to the lease that ends.
            if (leaseEnds && (isWritten || isLeased(key))) last = Uid.Max(last, _lastLeaseEnd);
            if (_ranges.Count == 0) continue;
            foreach (var (uid, range) in _ranges)
                if (range.Contains(key)) last = Uid.Max(last, uid);
        }

        return last;
    }

    // A single key, or else a range.
    private static IEnumerable<(Key? Key, KeyRange Range)> WrittenBy(Transaction transaction) =>
        transaction.Then.Concat(transaction.Else).SelectMany(operation => operation switch
        {
            TransactionOperation.Put put => [(put.Key, default)],
            TransactionOperation.Delete delete => [(delete.Range.Single, delete.Range)],
            TransactionOperation.Nested nested => WrittenBy(nested.Transaction),
            _ => [],
        });
}
