using System.Text;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>Creates the operations of a transaction. See <see cref="RecoverKvClient.Transaction"/>.</summary>
public static class Operation
{
    /// <summary>Creates an operation that stores a value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store.</param>
    /// <param name="lease">The id of the lease to attach the key to, or 0 for none.</param>
    /// <param name="timeToLive">The time after which the key expires unless it is put again, or null for no
    /// expiry.</param>
    /// <param name="returnPrevious">Whether the outcome includes the previous version.</param>
    public static TransactionOperation Put(
        Key key, ReadOnlyMemory<byte> value, long lease = 0, TimeSpan? timeToLive = null,
        bool returnPrevious = false) =>
        new TransactionOperation.Put(key, value, lease, MillisecondsOf(timeToLive), returnPrevious);

    /// <summary>Creates an operation that stores a string.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value to store, encoded as UTF-8.</param>
    /// <param name="lease">The id of the lease to attach the key to, or 0 for none.</param>
    /// <param name="timeToLive">The time after which the key expires unless it is put again, or null for no
    /// expiry.</param>
    /// <param name="returnPrevious">Whether the outcome includes the previous version.</param>
    public static TransactionOperation Put(
        Key key, string value, long lease = 0, TimeSpan? timeToLive = null, bool returnPrevious = false) =>
        Put(key, Encoding.UTF8.GetBytes(value), lease, timeToLive, returnPrevious);

    /// <summary>Creates an operation that deletes a key. Deleting an absent key has no effect.</summary>
    /// <param name="key">The key.</param>
    /// <param name="returnPrevious">Whether the outcome includes the deleted version.</param>
    public static TransactionOperation Delete(Key key, bool returnPrevious = false) =>
        Delete(KeyRange.Only(key), returnPrevious);

    /// <summary>
    /// Creates an operation that deletes all keys in a range. Its outcome has the number of deleted keys.
    /// </summary>
    /// <param name="range">The keys to delete.</param>
    /// <param name="returnPrevious">Whether the outcome includes the deleted keys and values.</param>
    public static TransactionOperation Delete(KeyRange range, bool returnPrevious = false) =>
        new TransactionOperation.Delete(range, returnPrevious);

    /// <summary>Creates an operation that reads a key.</summary>
    public static TransactionOperation Get(Key key) => Read(new RangeQuery { Range = KeyRange.Only(key) });

    /// <summary>
    /// Creates an operation that reads a range. It sees the effects of earlier operations in the transaction.
    /// </summary>
    public static TransactionOperation Read(RangeQuery query) => new TransactionOperation.Read(query);

    /// <summary>
    /// Creates an operation that runs a nested transaction. Its conditions are evaluated before anything is changed.
    /// </summary>
    public static TransactionOperation Nested(Transaction transaction) => new TransactionOperation.Nested(transaction);

    /// <summary>As nodes take it, rounded up. 0 is none for them, so what is too short becomes what is
    /// refused.</summary>
    internal static long MillisecondsOf(TimeSpan? timeToLive) => timeToLive switch
    {
        null => 0,
        { Ticks: <= 0 } => -1,
        { } time => (time.Ticks - 1) / TimeSpan.TicksPerMillisecond + 1,
    };
}
