using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>
/// Reads the keys that the outcome of a transaction lacks, page by page and without a limit on their number. The state
/// machine has decided which operations ran. Each sees the revision before the transaction and the changes of the
/// operations before it. Used for one transaction.
/// </summary>
/// <param name="caller">Reads the keys.</param>
/// <param name="reader">Reads this node's history.</param>
/// <param name="revision">The revision just before the transaction.</param>
/// <param name="cancellation">Ends the reads.</param>
internal sealed class TransactionResults(
    Caller caller, RangeReader reader, long revision, CancellationToken cancellation)
{
    private long _changes;

    /// <summary>Whether an outcome has everything that the transaction asked for.</summary>
    public static bool IsComplete(Transaction transaction, TransactionOutcome outcome) =>
        !outcome.IsOmitted
        && (outcome.Succeeded ? transaction.Then : transaction.Else).Zip(outcome.Outcomes, IsComplete).All(it => it);

    /// <summary>Completes an outcome that is not omitted.</summary>
    public async Task<TransactionOutcome> CompleteAsync(Transaction transaction, TransactionOutcome outcome)
    {
        var outcomes = new List<OperationOutcome>();
        var operations = outcome.Succeeded ? transaction.Then : transaction.Else;
        foreach (var (operation, its) in operations.Zip(outcome.Outcomes))
        {
            outcomes.Add(await CompleteAsync(operation, its));
            _changes += operation switch
            {
                TransactionOperation.Put => 1,
                TransactionOperation.Delete => its.Count,
                _ => 0,
            };
        }

        return outcome with { Outcomes = outcomes };
    }

    private static bool IsComplete(TransactionOperation operation, OperationOutcome outcome) => operation switch
    {
        TransactionOperation.Nested nested => IsComplete(nested.Transaction, outcome.Transaction!),
        TransactionOperation.Read { Query.Limit: > 0 and var limit } when outcome.Items.Count == limit => true,
        _ => !outcome.More,
    };

    private async Task<OperationOutcome> CompleteAsync(TransactionOperation operation, OperationOutcome outcome)
    {
        switch (operation)
        {
            case TransactionOperation.Nested nested:
                return outcome with { Transaction = await CompleteAsync(nested.Transaction, outcome.Transaction!) };
            case TransactionOperation.Read read when !IsComplete(operation, outcome):
                return await ReadAsync(read.Query);
            case TransactionOperation.Put put when outcome.More:
                return new((await ReadAsync(new RangeQuery { Range = KeyRange.Only(put.Key) })).Items);
            case TransactionOperation.Delete delete when outcome.More:
                var before = await ReadAsync(new RangeQuery { Range = delete.Range });
                return new([.. before.Items.Where(item => !ReservedPrefix.Begins(item.Key))], outcome.Count);
            default:
                return outcome;
        }
    }

    private async Task<OperationOutcome> ReadAsync(RangeQuery query)
    {
        if (query.Revision == 0) query = query with { Revision = revision, Changes = _changes };
        return (await reader.ReadAsync(caller, query, ReadConsistency.Stale, cancellation)).ToOutcome();
    }
}
