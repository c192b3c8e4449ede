using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Akka;

/// <summary>
/// Runs a transaction as one atomic write: if all conditions hold, one list of operations runs, and otherwise the
/// other. The reply is <see cref="Transacted"/>.
/// </summary>
public sealed record Transact : StoreWrite
{
    /// <summary>Creates a request to run a transaction. Create the operations with <see cref="Operation"/>.</summary>
    /// <param name="conditions">The conditions. An empty list always holds.</param>
    /// <param name="then">The operations that run if all conditions hold.</param>
    /// <param name="otherwise">The operations that run if any condition fails, or null for none.</param>
    /// <exception cref="ArgumentException">An element is null, or transactions are nested too deeply.</exception>
    public Transact(
        IReadOnlyList<Condition> conditions, IReadOnlyList<TransactionOperation> then,
        IReadOnlyList<TransactionOperation>? otherwise = null)
        : this(new Transaction(conditions, then, otherwise ?? []))
    {
    }

    /// <summary>Creates a request to run a copy of <paramref name="transaction"/>.</summary>
    /// <exception cref="ArgumentException">An element is null, or transactions are nested too deeply.</exception>
    public Transact(Transaction transaction) => Transaction = Copy(transaction, CommandCodec.Depth);

    /// <summary>The transaction.</summary>
    public Transaction Transaction { get; }

    private static Transaction Copy(Transaction transaction, int depth)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        if (depth == 0)
            throw new ArgumentException($"Transactions can be nested at most {CommandCodec.Depth} levels deep.");
        return new Transaction(
            [.. transaction.Conditions.Select(Copy)],
            [.. transaction.Then.Select(operation => Copy(operation, depth))],
            [.. transaction.Else.Select(operation => Copy(operation, depth))]);
    }

    private static Condition Copy(Condition condition) => condition is null
        ? throw new ArgumentException("The transaction contains a null condition.")
        : condition with { Range = condition.Range.Detach(), Value = condition.Value.ToArray() };

    private static TransactionOperation Copy(TransactionOperation operation, int depth) => operation switch
    {
        TransactionOperation.Put put => put with { Key = put.Key.Detach(), Value = put.Value.ToArray() },
        TransactionOperation.Delete delete => delete with { Range = delete.Range.Detach() },
        TransactionOperation.Read { Query: { } query } => Operation.Read(query with { Range = query.Range.Detach() }),
        TransactionOperation.Nested nested => Operation.Nested(Copy(nested.Transaction, depth - 1)),
        _ => throw new ArgumentException("The transaction contains a null operation or query."),
    };
}

/// <summary>The reply to <see cref="Transact"/>.</summary>
/// <param name="Uid">The position of the transaction in the order of all writes.</param>
/// <param name="Revision">The revision that the transaction created, or the current revision if it changed
/// nothing.</param>
/// <param name="Succeeded">Whether all conditions held.</param>
/// <param name="Outcomes">One outcome for each operation that ran, in order.</param>
public sealed record Transacted(long Uid, long Revision, bool Succeeded, IReadOnlyList<OperationOutcome> Outcomes)
    : WriteReply(Uid, Revision)
{
    /// <summary>
    /// True if the transaction was committed but <see cref="Outcomes"/> is empty: the outcomes do not fit into one
    /// message or into the node's free memory, or the transaction was retried after the key history had been compacted
    /// past it.
    /// </summary>
    public bool OutcomesOmitted { get; init; }
}
