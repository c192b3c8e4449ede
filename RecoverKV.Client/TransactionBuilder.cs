using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>
/// Builds a transaction: if all conditions hold, one list of operations runs, and otherwise the other. The transaction
/// is one atomic write and creates at most one revision. This class is not thread-safe.
/// </summary>
/// <remarks>
/// A branch must not change the same key twice. The nodes limit the number of conditions and operations
/// (<c>recoverkv.limits.transaction</c>, 128 by default).
/// </remarks>
public sealed class TransactionBuilder
{
    private readonly IRecoverKvClient _client;
    private readonly List<Condition> _conditions = [];
    private readonly List<TransactionOperation> _then = [];
    private readonly List<TransactionOperation> _else = [];

    /// <summary>Creates an empty transaction that <paramref name="client"/> will run.</summary>
    public TransactionBuilder(IRecoverKvClient client) =>
        _client = client ?? throw new ArgumentNullException(nameof(client));

    /// <summary>Adds conditions. A transaction without conditions always succeeds.</summary>
    public TransactionBuilder If(params IEnumerable<Condition> conditions)
    {
        _conditions.AddRange(conditions);
        return this;
    }

    /// <summary>Adds the condition that the key exists.</summary>
    public TransactionBuilder IfExists(Key key) => If(Condition.Exists(key));

    /// <summary>Adds the condition that the key does not exist.</summary>
    public TransactionBuilder IfAbsent(Key key) => If(Condition.Absent(key));

    /// <summary>Adds the condition that the key has the given value.</summary>
    public TransactionBuilder IfValueIs(Key key, ReadOnlyMemory<byte> value) => If(Condition.ValueIs(key, value));

    /// <summary>Adds the condition that the key's value is the given string, encoded as UTF-8.</summary>
    public TransactionBuilder IfValueIs(Key key, string value) => If(Condition.ValueIs(key, value));

    /// <summary>
    /// Adds the condition that the key has not been put or deleted since it was read with the given
    /// <see cref="KeyValue.ModRevision"/>.
    /// </summary>
    public TransactionBuilder IfUnchanged(Key key, long modRevision) => If(Condition.Unchanged(key, modRevision));

    /// <summary>Adds operations that run if all conditions hold. Create them with <see cref="Operation"/>.</summary>
    public TransactionBuilder Then(params IEnumerable<TransactionOperation> operations)
    {
        _then.AddRange(operations);
        return this;
    }

    /// <summary>Adds operations that run if any condition fails. Create them with <see cref="Operation"/>.</summary>
    public TransactionBuilder Else(params IEnumerable<TransactionOperation> operations)
    {
        _else.AddRange(operations);
        return this;
    }

    /// <summary>
    /// Returns the transaction built so far, to pass to <see cref="Operation.Nested"/> or to run later with
    /// <see cref="RecoverKvClient.TransactAsync"/>.
    /// </summary>
    public Transaction Build() => new([.. _conditions], [.. _then], [.. _else]);

    /// <summary>Runs the transaction as one atomic write. Each call runs it again.</summary>
    /// <returns>The result of the transaction. <see cref="TransactionResult.Succeeded"/> tells which branch
    /// ran.</returns>
    /// <exception cref="LeaseUnknownException">A put names a lease that does not exist.</exception>
    /// <exception cref="KeyUnknownException">A put keeps the value or the lease of a key that does not
    /// exist.</exception>
    /// <exception cref="CompactedException">The transaction reads at a revision that has been compacted.</exception>
    /// <exception cref="RevisionUnknownException">The transaction reads at a revision that does not exist
    /// yet.</exception>
    public Task<TransactionResult> CommitAsync(CancellationToken cancellationToken = default) =>
        _client.TransactAsync(Build(), cancellationToken);
}
