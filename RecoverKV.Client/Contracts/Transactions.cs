namespace RecoverKV.Client.Contracts;

/// <summary>The field of a key that a <see cref="Condition"/> compares.</summary>
public enum ConditionTarget
{
    /// <summary>The number of puts since the key was created, or 0 if the key is absent.</summary>
    Version = 0,

    /// <summary>The revision at which the key was created, or 0 if the key is absent.</summary>
    CreateRevision = 1,

    /// <summary>The revision at which the key was last put, or 0 if the key is absent.</summary>
    ModRevision = 2,

    /// <summary>The value. An absent key has no value, so every comparison with it fails.</summary>
    Value = 3,

    /// <summary>The id of the key's lease, or 0 if it has none.</summary>
    Lease = 4,
}

/// <summary>How a <see cref="Condition"/> compares the field of a key with its operand.</summary>
public enum Comparison
{
    /// <summary>The field equals the operand.</summary>
    Equal = 0,

    /// <summary>The field is greater than the operand.</summary>
    Greater = 1,

    /// <summary>The field is less than the operand.</summary>
    Less = 2,

    /// <summary>The field does not equal the operand.</summary>
    NotEqual = 3,
}

/// <summary>
/// A condition of a transaction. It must hold for every existing key in the range. If the range has no keys, it is
/// evaluated for an absent key.
/// </summary>
/// <param name="Range">The keys to check.</param>
/// <param name="Target">The field to compare.</param>
/// <param name="Comparison">The comparison operator.</param>
/// <param name="Number">The operand for every target except <see cref="ConditionTarget.Value"/>.</param>
/// <param name="Value">The operand for <see cref="ConditionTarget.Value"/>. Values are compared byte by byte.</param>
public sealed record Condition(
    KeyRange Range, ConditionTarget Target, Comparison Comparison, long Number = 0,
    ReadOnlyMemory<byte> Value = default)
{
    /// <summary>The only cluster in which it can hold; empty for any. The client applies this, and does not send
    /// it.</summary>
    internal Guid Cluster { get; init; }

    /// <summary>Creates a condition that holds if the key exists.</summary>
    public static Condition Exists(Key key) =>
        new(KeyRange.Only(key), ConditionTarget.Version, Comparison.Greater);

    /// <summary>Creates a condition that holds if the key does not exist.</summary>
    public static Condition Absent(Key key) => new(KeyRange.Only(key), ConditionTarget.Version, Comparison.Equal);

    /// <summary>Creates a condition that holds if the key has the given value.</summary>
    public static Condition ValueIs(Key key, ReadOnlyMemory<byte> value) =>
        new(KeyRange.Only(key), ConditionTarget.Value, Comparison.Equal, 0, value);

    /// <summary>Creates a condition that holds if the key's value is the given string, encoded as UTF-8.</summary>
    public static Condition ValueIs(Key key, string value) => ValueIs(key, System.Text.Encoding.UTF8.GetBytes(value));

    /// <summary>
    /// Creates a condition that holds if the key has not been put or deleted since it was read with the given
    /// <see cref="KeyValue.ModRevision"/>.
    /// </summary>
    public static Condition Unchanged(Key key, long modRevision) =>
        new(KeyRange.Only(key), ConditionTarget.ModRevision, Comparison.Equal, modRevision);

    /// <summary>A condition on the same keys that never holds.</summary>
    internal Condition Never() => new(Range, ConditionTarget.Version, Comparison.Less);
}

/// <summary>
/// The base class of writes that are not a plain list of operations, such as <see cref="Transaction"/>. Applications
/// cannot derive from it.
/// </summary>
public abstract record Command
{
    private protected Command()
    {
    }
}

/// <summary>
/// A transaction: conditions, the operations to run if all of them hold, and the operations to run otherwise. It is one
/// atomic write and creates at most one revision.
/// </summary>
/// <param name="Conditions">The conditions. An empty list always holds.</param>
/// <param name="Then">The operations that run if all conditions hold.</param>
/// <param name="Else">The operations that run if any condition fails.</param>
/// <remarks>
/// A read sees the writes that precede it in the transaction. The conditions of nested transactions are evaluated
/// before any write.
/// </remarks>
public sealed record Transaction(
    IReadOnlyList<Condition> Conditions, IReadOnlyList<TransactionOperation> Then,
    IReadOnlyList<TransactionOperation> Else) : Command
{
    /// <summary>Whether it runs by etcd's rules, as a command of its own kind: conditions may cover any number of keys,
    /// and of several errors the first in order is reported. Its reads are checked but return nothing; the caller
    /// takes their results from the key history. It counts only on the outermost transaction.</summary>
    internal bool IsUnbounded { get; init; }
}

/// <summary>
/// An operation of a transaction. Create one with <see cref="Operation"/> or use one of the nested types. Applications
/// cannot derive from this class.
/// </summary>
public abstract record TransactionOperation
{
    private protected TransactionOperation()
    {
    }

    /// <summary>Stores a value.</summary>
    /// <param name="Key">The key.</param>
    /// <param name="Value">The value. It must be empty if <paramref name="KeepValue"/> is true.</param>
    /// <param name="Lease">The id of the lease to attach the key to, or 0 for none.</param>
    /// <param name="TimeToLive">The time in milliseconds after which the key expires, or 0 for no expiry.</param>
    /// <param name="ReturnPrevious">Whether the outcome includes the previous version.</param>
    /// <param name="KeepValue">Whether the key keeps its current value. The key must exist.</param>
    /// <param name="KeepLease">Whether the key keeps its current lease. The key must exist.</param>
    public sealed record Put(
        Key Key, ReadOnlyMemory<byte> Value, long Lease = 0, long TimeToLive = 0, bool ReturnPrevious = false,
        bool KeepValue = false, bool KeepLease = false) : TransactionOperation;

    /// <summary>Deletes all keys in a range.</summary>
    /// <param name="Range">The keys to delete.</param>
    /// <param name="ReturnPrevious">Whether the outcome includes the deleted keys and values.</param>
    public sealed record Delete(KeyRange Range, bool ReturnPrevious = false) : TransactionOperation;

    /// <summary>Reads a range of keys.</summary>
    /// <param name="Query">The keys to read, and the filters, order and limit.</param>
    public sealed record Read(RangeQuery Query) : TransactionOperation;

    /// <summary>Runs a nested transaction.</summary>
    /// <param name="Transaction">The transaction to run.</param>
    public sealed record Nested(Transaction Transaction) : TransactionOperation;
}

/// <summary>The outcome of one operation of a transaction.</summary>
/// <param name="Items">For a read, the keys in the requested order. For a put or a deletion, the previous versions, if
/// they were requested.</param>
/// <param name="Count">For a read, the number of keys in the range, regardless of the limit and the revision filters.
/// For a deletion, the number of deleted keys.</param>
/// <param name="More">Whether <paramref name="Items"/> is incomplete, because of the limit of a read or because the
/// response must fit into one message.</param>
/// <param name="Transaction">The outcome of a nested transaction, or null for other operations.</param>
public sealed record OperationOutcome(
    IReadOnlyList<KeyValue> Items, long Count = 0, bool More = false, TransactionOutcome? Transaction = null);

/// <summary>The outcome of a transaction, such as a nested one.</summary>
/// <param name="Succeeded">Whether all conditions held.</param>
/// <param name="Outcomes">One outcome for each operation that ran, in order.</param>
/// <param name="IsOmitted">True if the transaction was committed but its outcomes are no longer available: it was
/// retried after its first response was lost, and the key history has been compacted past it.</param>
/// <param name="Changed">Whether the transaction created a revision.</param>
public sealed record TransactionOutcome(
    bool Succeeded, IReadOnlyList<OperationOutcome> Outcomes, bool IsOmitted = false, bool Changed = false);
