using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.ReferenceModel;

/// <summary>One transaction: first it is settled which way it goes, with all that is nested in it; then whether it can
/// be done; then it is done, one operation after the other, each of which sees those before it.</summary>
internal sealed class ReferenceTransaction(ReferenceState state, long uid)
{
    private readonly Dictionary<Transaction, bool> _holds = new(ReferenceEqualityComparer.Instance);
    private int _done;

    public WriteStatus Run(Transaction transaction, out TransactionOutcome? outcome)
    {
        Settle(transaction);
        var refusal = Refusal(transaction);
        outcome = refusal is null ? Do(transaction) : null;
        return refusal ?? WriteStatus.Done;
    }

    private IReadOnlyList<TransactionOperation> Way(Transaction transaction) =>
        _holds[transaction] ? transaction.Then : transaction.Else;

    private void Settle(Transaction transaction)
    {
        _holds[transaction] = transaction.Conditions.All(Holds);
        foreach (var nested in Way(transaction).OfType<TransactionOperation.Nested>()) Settle(nested.Transaction);
    }

    private bool Holds(Condition condition)
    {
        var found = state.Keys.Values.Where(k => condition.Range.Contains(k.Key)).ToList();
        return found.Count == 0 ? Holds(condition, null) : found.TrueForAll(k => Holds(condition, k));
    }

    private static bool Holds(Condition condition, KeyValue? item)
    {
        if (condition.Target == ConditionTarget.Value && item is null) return false;
        var order = condition.Target switch
        {
            ConditionTarget.Version => (item?.Version ?? 0).CompareTo(condition.Number),
            ConditionTarget.CreateRevision => (item?.CreateRevision ?? 0).CompareTo(condition.Number),
            ConditionTarget.ModRevision => (item?.ModRevision ?? 0).CompareTo(condition.Number),
            ConditionTarget.Lease => (item?.Lease ?? 0).CompareTo(condition.Number),
            _ => item!.Value.Span.SequenceCompareTo(condition.Value.Span),
        };
        return condition.Comparison switch
        {
            Comparison.Equal => order == 0,
            Comparison.NotEqual => order != 0,
            Comparison.Greater => order > 0,
            _ => order < 0,
        };
    }

    /// <summary>What is wrong with a put comes first, then what is wrong with a read.</summary>
    private WriteStatus? Refusal(Transaction transaction)
    {
        var all = All(transaction).ToList();
        return all.OfType<TransactionOperation.Put>().Select(Refusal)
            .Concat(all.OfType<TransactionOperation.Read>().Select(r => Refusal(r.Query)))
            .FirstOrDefault(refusal => refusal is not null);
    }

    private IEnumerable<TransactionOperation> All(Transaction transaction) => Way(transaction).SelectMany(o =>
        o is TransactionOperation.Nested nested ? All(nested.Transaction) : [o]);

    private WriteStatus? Refusal(TransactionOperation.Put put) =>
        (put.KeepValue || put.KeepLease) && !state.Keys.ContainsKey(put.Key) ? WriteStatus.KeyUnknown
        : put.Lease != 0 && !state.Leases.ContainsKey(put.Lease) ? WriteStatus.LeaseUnknown
        : null;

    private WriteStatus? Refusal(RangeQuery query) =>
        query.Revision > state.Revision ? WriteStatus.RevisionUnknown
        : query.Revision > 0 && query.Revision < state.Compacted ? WriteStatus.Compacted
        : null;

    private TransactionOutcome Do(Transaction transaction) =>
        new(_holds[transaction], [.. Way(transaction).Select(Do)]);

    private OperationOutcome Do(TransactionOperation operation)
    {
        _done++;
        return operation switch
        {
            TransactionOperation.Put put => Do(put),
            TransactionOperation.Delete delete => Do(delete),
            TransactionOperation.Read read => Do(read.Query),
            _ => new OperationOutcome([], Transaction: Do(((TransactionOperation.Nested)operation).Transaction)),
        };
    }

    private OperationOutcome Do(TransactionOperation.Put put)
    {
        var before = state.Keys.GetValueOrDefault(put.Key);
        var lease = put.KeepLease ? before!.Lease : put.Lease;
        if (put.TimeToLive > 0)
        {
            // Each operation of each write has one of its own.
            lease = -(uid * CommandCodec.Elements + _done);
            state.Grant(lease, uid, put.TimeToLive);
        }

        state.Put(put.Key, put.KeepValue ? before!.Value : put.Value, uid, lease);
        return new OperationOutcome(put.ReturnPrevious && before is not null ? [before] : []);
    }

    private OperationOutcome Do(TransactionOperation.Delete delete)
    {
        var found = state.Keys.Values.Where(k => delete.Range.Contains(k.Key)).ToList();
        foreach (var item in found) state.Delete(item.Key);
        return new OperationOutcome(delete.ReturnPrevious ? found : [], found.Count);
    }

    private OperationOutcome Do(RangeQuery query)
    {
        var keys = query.Revision > 0 ? state.KeysIn(query.Revision) : state.Keys;
        var all = keys.Values.Where(k => query.Range.Contains(k.Key)).ToList();
        if (query.CountOnly) return new OperationOutcome([], all.Count);
        var order = Comparer<KeyValue>.Create((a, b) => query.SortBy switch
        {
            SortTarget.Version => a.Version.CompareTo(b.Version),
            SortTarget.CreateRevision => a.CreateRevision.CompareTo(b.CreateRevision),
            SortTarget.ModRevision => a.ModRevision.CompareTo(b.ModRevision),
            SortTarget.Value => a.Value.Span.SequenceCompareTo(b.Value.Span),
            _ => a.Key.CompareTo(b.Key),
        });
        var admitted = all.Where(k => IsWithin(query, k));
        // Of equal ones the lower key comes first.
        var sorted = (query.Descending ? admitted.OrderDescending(order) : admitted.Order(order))
            .Select(k => query.KeysOnly ? k with { Value = default } : k).ToList();
        var limit = query.Limit > 0 ? (int)Math.Min(query.Limit, sorted.Count) : sorted.Count;
        return new OperationOutcome(sorted[..limit], all.Count, More: limit < sorted.Count);
    }

    /// <summary>Whether a key is within the bounds of revisions that a question has.</summary>
    public static bool IsWithin(RangeQuery query, KeyValue item) =>
        item.ModRevision >= query.MinModRevision && item.CreateRevision >= query.MinCreateRevision
        && (query.MaxModRevision == 0 || item.ModRevision <= query.MaxModRevision)
        && (query.MaxCreateRevision == 0 || item.CreateRevision <= query.MaxCreateRevision);
}
