using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R13: one execution of a transaction. Each read uses the point after the transaction's own writes so far, so
/// replaying it on the key history without writing reproduces the response (R9). As in etcd, the branches of nested
/// transactions are chosen, and all operations are validated, before the first write.
/// </summary>
/// <param name="keys">The keys.</param>
/// <param name="leases">The leases.</param>
/// <param name="uid">The write.</param>
/// <param name="revision">The revision that it makes if it changes anything.</param>
/// <param name="point">The last change before it.</param>
/// <param name="isRetry">Whether the transaction was already executed and is only replayed.</param>
/// <param name="maxBytes">The approximate limit on the bytes of keys and values in the outcome.</param>
internal sealed class TransactionRun(
    KeySpace keys, LeaseTable leases, Uid uid, long revision, long point, bool isRetry, long maxBytes)
{
    /// <summary>
    /// The maximum number of keys that conditions and reads may examine one by one, which blocks all replicas. A
    /// transaction that needs more is refused. Reads that the ordered index serves directly do not count.
    /// </summary>
    internal const int MaxLookedAt = 100_000;

    private const int DeletedAtOnce = 256, MaxSlices = 4;

    // Comparing this many keys takes about as long as deleting that many.
    private const int ComparedAtOnce = 2048, CostOfComparing = 256;

    private readonly long _before = point;
    private readonly Queue<bool> _path = new();
    private long _point = point;
    private readonly bool _needsResults = maxBytes > 0;
    private long _bytesLeft = maxBytes;
    private int _operation;
    private long _looked;
    private bool _isUnbounded;

    /// <summary>Whether it has changed anything.</summary>
    public bool Changed => _point > _before;

    /// <summary>The result, once all steps have run. Unless it is Done, nothing was changed.</summary>
    public WriteStatus Status { get; private set; }

    /// <summary>The outcome, once all steps have run; null unless the status is Done.</summary>
    public TransactionOutcome? Outcome { get; private set; }

    /// <summary>Runs the transaction. Where it may be paused, it yields its cost in deleted keys.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="compacted">The first revision that can be read.</param>
    public IEnumerable<int> Steps(Transaction transaction, long compacted)
    {
        _isUnbounded = transaction.IsUnbounded;
        foreach (var cost in Decide(transaction)) yield return cost;
        Status = _looked > MaxLookedAt ? WriteStatus.Invalid : Refusal(transaction, compacted) ?? WriteStatus.Done;
        if (Status != WriteStatus.Done) yield break;
        foreach (var cost in Run(transaction, outcome => Outcome = outcome with { Changed = Changed }))
            yield return cost;
    }

    private IEnumerable<int> Decide(Transaction transaction)
    {
        var holds = true;
        for (var i = 0; holds && i < transaction.Conditions.Count; i++)
        {
            var condition = transaction.Conditions[i];
            KeyRange? rest = condition.Range;
            holds = condition.Range.Single is { } key ? Holds(condition, keys.Find(key, _before))
                : MayLookAt(condition.Range) && HoldsForNextKeys(condition, ref rest, isFirst: true);
            while (holds && condition.Range.Single is null && rest is not null)
            {
                yield return CostOfComparing;
                holds = HoldsForNextKeys(condition, ref rest, isFirst: false);
            }
        }

        _path.Enqueue(holds);
        foreach (var operation in holds ? transaction.Then : transaction.Else)
        {
            if (operation is not TransactionOperation.Nested nested) continue;
            foreach (var cost in Decide(nested.Transaction)) yield return cost;
        }
    }

    // Compares the next keys of a range, and leaves what remains of it; null at its end.
    private bool HoldsForNextKeys(Condition condition, ref KeyRange? rest, bool isFirst)
    {
        var (range, compared) = (rest!.Value, 0);
        foreach (var record in Existing(range, false, _before))
        {
            if (!Holds(condition, record)) return false;
            if (++compared < ComparedAtOnce) continue;
            rest = range.After(new Key(record.Key), reverse: false);
            return true;
        }

        rest = null;
        return compared > 0 || !isFirst || Holds(condition, null);
    }

    private static bool Holds(Condition condition, KeyRecord? record) =>
        Conditions.Holds(condition, record?.Fields.Numbers ?? default, record?.Value);

    // Why it cannot run. An unbounded transaction checks its operations in order, as etcd 3.6 does. Any other one
    // checks all puts before any read, as etcd 3.4 does.
    private WriteStatus? Refusal(Transaction transaction, long compacted) => _isUnbounded
        ? Refusal(transaction, new Queue<bool>(_path), o => OfPut(o) ?? OfRead(o, compacted))
        : Refusal(transaction, new Queue<bool>(_path), OfPut)
            ?? Refusal(transaction, new Queue<bool>(_path), o => OfRead(o, compacted));

    private static WriteStatus? Refusal(
        Transaction transaction, Queue<bool> path, Func<TransactionOperation, WriteStatus?> ofOperation)
    {
        foreach (var operation in path.Dequeue() ? transaction.Then : transaction.Else)
        {
            var refusal = operation is TransactionOperation.Nested nested
                ? Refusal(nested.Transaction, path, ofOperation)
                : ofOperation(operation);
            if (refusal is not null) return refusal;
        }

        return null;
    }

    private WriteStatus? OfPut(TransactionOperation operation) => operation switch
    {
        _ when isRetry => null,
        TransactionOperation.Put put when (put.KeepValue || put.KeepLease) && keys.Find(put.Key) is null =>
            WriteStatus.KeyUnknown,
        TransactionOperation.Put { Lease: not 0 and var lease } when leases.Find(lease) is null =>
            WriteStatus.LeaseUnknown,
        _ => null,
    };

    private WriteStatus? OfRead(TransactionOperation operation, long compacted) => operation switch
    {
        TransactionOperation.Read { Query.Revision: var at } when at >= revision => WriteStatus.RevisionUnknown,
        TransactionOperation.Read { Query.Revision: > 0 and var at } when at < compacted => WriteStatus.Compacted,
        TransactionOperation.Read { Query: var query } when (isRetry || LooksAtAll(query)) && !MayLookAt(query.Range) =>
            WriteStatus.Invalid,
        TransactionOperation.Delete { Range: var range } when isRetry && !MayLookAt(range) => WriteStatus.Invalid,
        _ => null,
    };

    // The key count is the same on all replicas. A retry must visit every key and tombstone, because the history has no
    // ordered index. That count may differ, but a retry's response is not part of the state.
    private bool MayLookAt(KeyRange range) =>
        _isUnbounded || (_looked += isRetry ? keys.PassedWithin(range) : keys.Keys.CountWithin(range)) <= MaxLookedAt;

    private static bool LooksAtAll(RangeQuery query) =>
        query is not { Revision: 0, SortBy: SortTarget.Key, HasFilters: false };

    private IEnumerable<int> Run(Transaction transaction, Action<TransactionOutcome> done)
    {
        var holds = _path.Dequeue();
        var operations = holds ? transaction.Then : transaction.Else;
        var outcomes = new List<OperationOutcome>(operations.Count);
        foreach (var operation in operations)
        {
            _operation++;
            IEnumerable<int> steps = [];
            switch (operation)
            {
                case TransactionOperation.Put put:
                    outcomes.Add(Do(put));
                    break;
                case TransactionOperation.Read read:
                    outcomes.Add(Do(read.Query));
                    break;
                case TransactionOperation.Delete delete:
                    steps = Do(delete, outcomes);
                    break;
                case TransactionOperation.Nested nested:
                    steps = Run(nested.Transaction, its => outcomes.Add(new OperationOutcome([], Transaction: its)));
                    break;
                default:
                    throw new InvariantViolationException("unknown kind of operation in a transaction");
            }

            foreach (var cost in steps) yield return cost;
        }

        done(new TransactionOutcome(holds, [.. outcomes]));
    }

    private OperationOutcome Do(TransactionOperation.Put put)
    {
        var before = put.ReturnPrevious || put.KeepValue || put.KeepLease ? keys.Find(put.Key, _point) : null;
        if (!isRetry)
        {
            var lease = put.KeepLease ? before!.Value.Fields.Lease
                : put.TimeToLive > 0 ? GrantToKey(put.TimeToLive)
                : put.Lease;
            keys.Put(put.Key, (put.KeepValue ? before!.Value.Value : put.Value).Span, uid.Value, revision, lease);
        }

        _point++;
        return put.ReturnPrevious && before is { } previous ? Fit([previous], 0) : new OperationOutcome([]);
    }

    // The id is unique, because it is derived from the uid and the operation's number.
    private long GrantToKey(long timeToLive) =>
        leases.Grant(
            new LeaseRecord(-(uid.Value * CommandCodec.Elements + _operation), uid.Value, timeToLive)).Record.Id;

    private IEnumerable<int> Do(TransactionOperation.Delete delete, List<OperationOutcome> outcomes)
    {
        var range = delete.Range;
        IEnumerable<KeyRecord> Deleted(KeyRange rest) => Existing(rest, false).Where(r => !IsKept(r, range));
        var outcome = delete.ReturnPrevious ? Fit(Deleted(range), 0) : new OperationOutcome([]);
        var before = _point;
        for (var rest = range; ;)
        {
            // The key table must not change while it is enumerated. The keys themselves would keep their segments.
            var (next, last) = (new List<int>(), default(Key));
            foreach (var record in Deleted(rest).Take(DeletedAtOnce)) next.Add(keys.Keys.Find(last = new(record.Key)));
            foreach (var slot in next)
            {
                if (!isRetry) keys.Delete(slot, revision);
                _point++;
                yield return 1;
            }

            if (next.Count < DeletedAtOnce) break;
            rest = range.After(last, reverse: false);
        }

        outcomes.Add(outcome with { Count = _point - before });
    }

    // The gRPC endpoint's reserved keys are not deleted by a range that merely encloses them.
    private static bool IsKept(in KeyRecord record, KeyRange range) =>
        ReservedPrefix.Begins(new Key(record.Key)) && !ReservedPrefix.Begins(new Key(range.From));

    private IEnumerable<KeyRecord> Existing(KeyRange range, bool reverse, long? at = null)
    {
        var point = at ?? _point;
        foreach (var slot in keys.Slots(range, reverse, point))
            if (keys.TryRead(slot, point, out var record)) yield return record;
    }

    private OperationOutcome Do(RangeQuery query)
    {
        if (!_needsResults || _isUnbounded) return new OperationOutcome([], More: true);
        var at = query.Revision > 0 ? keys.History.LastOf(query.Revision) : _point;
        var count = keys.Count(query.Range, at);
        if (query.CountOnly) return new OperationOutcome([], count);
        var isByKey = query.SortBy == SortTarget.Key;
        var found = Existing(query.Range, isByKey && query.Descending, at)
            .Where(r => query.Admits(r.Fields.Created, r.Fields.Modified));
        if (!isByKey) found = query.Sorted(found, static r => r.Value, static r => r.Fields.Numbers);
        return Fit(found, count, query.Limit, !query.KeysOnly);
    }

    // Returns as many records as the item limit and the remaining response size allow.
    private OperationOutcome Fit(IEnumerable<KeyRecord> records, long count, long limit = 0, bool withValues = true)
    {
        var items = new List<KeyValue>();
        foreach (var record in records)
        {
            // Many slices would keep as many segments in memory, also through a delete that follows.
            var item = (items.Count < MaxSlices ? record : record.Copy(withValues)).ToKeyValue(withValues);
            if (limit > 0 && items.Count == limit || RangesCodec.SizeOf(item) > _bytesLeft)
                return new OperationOutcome(items, count, More: true);
            _bytesLeft -= RangesCodec.SizeOf(item);
            items.Add(item);
        }

        return new OperationOutcome(items, count);
    }
}
