using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// Computes the outcome of a transaction from the key history, without a log entry and without a limit on the keys that
/// it reads. This executes a read-only transaction. It also completes the response of a committed transaction whose
/// results did not fit into one native message. Used for one transaction.
/// </summary>
/// <param name="caller">The client of the call.</param>
/// <param name="reader">Reads this node's history.</param>
/// <param name="revision">The revision just before the transaction. This node must have it.</param>
/// <param name="results">Counts the keys in the outcome.</param>
/// <param name="cancellation">Ends the reads.</param>
internal sealed class TransactionReplay(
    Caller caller, RangeReader reader, long revision, ResultSize results, CancellationToken cancellation)
{
    // The transaction's own writes so far, which its later reads see.
    private readonly Dictionary<Key, KeyValue> _puts = [];
    private readonly List<KeyRange> _deleted = [];

    /// <summary>Whether neither branch of a transaction writes.</summary>
    public static bool IsReadOnly(Transaction transaction) => transaction.Then.Concat(transaction.Else).All(
        operation => operation is TransactionOperation.Read
            || (operation is TransactionOperation.Nested nested && IsReadOnly(nested.Transaction)));

    /// <summary>The ranges that a transaction compares or reads, whichever branches it takes.</summary>
    public static IEnumerable<KeyRange> Reads(Transaction transaction) =>
        transaction.Conditions.Select(condition => condition.Range).Concat(
            transaction.Then.Concat(transaction.Else).SelectMany(operation => operation switch
            {
                TransactionOperation.Read read => [read.Query.Range],
                TransactionOperation.Nested nested => Reads(nested.Transaction),
                _ => [],
            }));

    /// <summary>Whether a native outcome has everything that the transaction asked for.</summary>
    public static bool IsComplete(Transaction transaction, TransactionOutcome outcome) =>
        !outcome.IsOmitted
        && (outcome.Succeeded ? transaction.Then : transaction.Else).Zip(outcome.Outcomes, IsComplete).All(it => it);

    /// <summary>The outcome of the transaction. All conditions, nested ones too, see the state before it.</summary>
    public async Task<TransactionOutcome> RunAsync(Transaction transaction)
    {
        var holds = true;
        foreach (var condition in transaction.Conditions) holds = holds && await HoldsAsync(condition);
        var outcomes = new List<OperationOutcome>();
        foreach (var operation in holds ? transaction.Then : transaction.Else)
        {
            outcomes.Add(operation switch
            {
                TransactionOperation.Read read => await ReadAsync(read.Query),
                TransactionOperation.Put put => await PutAsync(put),
                TransactionOperation.Delete delete => await DeleteAsync(delete),
                _ => new([], Transaction: await RunAsync(((TransactionOperation.Nested)operation).Transaction)),
            });
            foreach (var item in outcomes[^1].Items) results.Add(item);
        }

        return new TransactionOutcome(holds, outcomes);
    }

    private static bool IsComplete(TransactionOperation operation, OperationOutcome outcome) => operation switch
    {
        TransactionOperation.Nested nested => IsComplete(nested.Transaction, outcome.Transaction!),
        TransactionOperation.Read { Query.Limit: > 0 and var limit } when outcome.Items.Count == limit => true,
        _ => !outcome.More,
    };

    private async Task<bool> HoldsAsync(Condition condition)
    {
        var isEmpty = true;
        await foreach (var item in RangeReader.ScanAsync(caller, condition.Range, revision, cancellation))
        {
            var numbers = new KeyNumbers(item.CreateRevision, item.ModRevision, item.Version, item.Lease);
            if (!Conditions.Holds(condition, numbers, item.Value)) return false;
            isEmpty = false;
        }

        return !isEmpty || Conditions.Holds(condition, default, null);
    }

    private async Task<OperationOutcome> ReadAsync(RangeQuery query)
    {
        if (query.Revision > revision) throw EtcdErrors.Future;
        if (query.Revision > 0 || (_puts.Count == 0 && _deleted.Count == 0))
        {
            var at = query.Revision > 0 ? query : query with { Revision = revision };
            return (await reader.ReadAsync(caller, at, ReadConsistency.Stale, cancellation)).Outcome;
        }

        var all = await CurrentAsync(query.Range);
        return RangeReader.Finish(
            query, all.FindAll(item => query.Admits(item.CreateRevision, item.ModRevision)), all.Count);
    }

    private async Task<OperationOutcome> PutAsync(TransactionOperation.Put put)
    {
        var previous = (await CurrentAsync(KeyRange.Only(put.Key))).SingleOrDefault();
        _puts[put.Key] = new KeyValue(
            put.Key, put.KeepValue ? previous!.Value : put.Value, previous?.CreateRevision ?? revision + 1,
            revision + 1, (previous?.Version ?? 0) + 1, put.KeepLease ? previous!.Lease : put.Lease, Uid: 0);
        return new OperationOutcome(put.ReturnPrevious && previous is not null ? [previous] : []);
    }

    private async Task<OperationOutcome> DeleteAsync(TransactionOperation.Delete delete)
    {
        var items = (await CurrentAsync(delete.Range)).FindAll(item => !ReservedPrefix.Begins(item.Key));
        foreach (var item in items) _puts.Remove(item.Key);
        _deleted.Add(delete.Range);
        return new OperationOutcome(delete.ReturnPrevious ? items : [], items.Count);
    }

    // The keys of a range after the transaction's writes so far, in key order.
    private async Task<List<KeyValue>> CurrentAsync(KeyRange range)
    {
        var query = new RangeQuery { Range = range, Revision = revision };
        var (stored, _) = await reader.ReadAsync(caller, query, ReadConsistency.Stale, cancellation);
        var items = stored.Items.Where(item => !_puts.ContainsKey(item.Key) && !IsDeleted(item.Key))
            .Concat(_puts.Values.Where(item => range.Contains(item.Key)));
        return [.. _puts.Count == 0 ? items : items.OrderBy(item => item.Key)];
    }

    private bool IsDeleted(Key key) => !ReservedPrefix.Begins(key) && _deleted.Exists(range => range.Contains(key));
}
