using System.Text;

namespace RecoverKV.Client.Akka;

/// <summary>Stores a value. The reply is <see cref="Written"/>.</summary>
public sealed record Put : StoreWrite
{
    private readonly OwnedBytes _value;

    /// <summary>Creates a request to store bytes.</summary>
    public Put(Key key, ReadOnlySpan<byte> value) => (Key, _value) = (key.Detach(), new(value.ToArray()));

    /// <summary>Creates a request to store a string, encoded as UTF-8.</summary>
    public Put(Key key, string value) => (Key, _value) = (key.Detach(), new(Encoding.UTF8.GetBytes(value)));

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>The value to store.</summary>
    public ReadOnlyMemory<byte> Value => _value.Memory;

    /// <summary>
    /// The id of the lease to attach the key to, or 0 for none. The key is deleted when the lease expires or is
    /// revoked.
    /// </summary>
    public long Lease { get; init; }

    /// <summary>
    /// The time after which the key expires unless it is put again, or null for no expiry. It cannot be combined with
    /// <see cref="Lease"/>.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Whether the key keeps its current lease or time to live. The key must exist.</summary>
    public bool KeepLease { get; init; }

    /// <summary>Whether to fill <see cref="Written.Previous"/> with the value that is replaced.</summary>
    public bool ReturnPrevious { get; init; }
}

/// <summary>Deletes a key. The reply is <see cref="Written"/>, also if the key did not exist.</summary>
public sealed record Delete : StoreWrite
{
    /// <summary>Creates a request to delete a key. To delete a range, use <see cref="Transact"/>.</summary>
    public Delete(Key key) => Key = key.Detach();

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>Whether to fill <see cref="Written.Previous"/> with the value that is deleted.</summary>
    public bool ReturnPrevious { get; init; }
}

/// <summary>
/// Stores a value if the key has not been written since it was read. The reply is <see cref="Written"/> or
/// <see cref="ConditionFailed"/>, and has the value that the key had.
/// </summary>
public sealed record CompareAndSet : StoreWrite
{
    private readonly OwnedBytes _value;

    /// <summary>Creates a request to store bytes if the key has the uid <paramref name="expectedUid"/>.</summary>
    public CompareAndSet(Key key, ReadOnlySpan<byte> value, long expectedUid) =>
        (Key, _value, ExpectedUid) = (key.Detach(), new(value.ToArray()), expectedUid);

    /// <summary>Creates a request to store a string if the key has the uid <paramref name="expectedUid"/>.</summary>
    public CompareAndSet(Key key, string value, long expectedUid) =>
        (Key, _value, ExpectedUid) = (key.Detach(), new(Encoding.UTF8.GetBytes(value)), expectedUid);

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>The value to store.</summary>
    public ReadOnlyMemory<byte> Value => _value.Memory;

    /// <summary>The <see cref="StoredValue.Uid"/> that the key must have, or 0 if the key must be absent.</summary>
    public long ExpectedUid { get; }

    /// <summary>The <see cref="StoredValue.Revision"/> that the key must have, or 0 if the key must be absent. It is
    /// null if the uid is compared.</summary>
    public long? ExpectedRevision { get; private init; }

    /// <summary>Creates a request to store bytes if the key was last put at <paramref name="revision"/>, or with 0, if
    /// it is absent.</summary>
    public static CompareAndSet AtRevision(Key key, ReadOnlySpan<byte> value, long revision) =>
        new(key, value, 0) { ExpectedRevision = revision };

    /// <summary>Creates a request to store a string if the key was last put at <paramref name="revision"/>, or with 0,
    /// if it is absent.</summary>
    public static CompareAndSet AtRevision(Key key, string value, long revision) =>
        new(key, value, 0) { ExpectedRevision = revision };
}

/// <summary>The reply to a write that is committed, and so is on the disk of every in-sync replica.</summary>
/// <param name="Uid">The position of the write in the order of all writes.</param>
/// <param name="Revision">The revision that the write created, or the current revision if it changed nothing.</param>
public abstract record WriteReply(long Uid, long Revision) : StoreReply;

/// <summary>The reply to a <see cref="Put"/>, <see cref="Delete"/> or <see cref="CompareAndSet"/> that was applied.
/// </summary>
/// <param name="Uid">The position of the write in the order of all writes.</param>
/// <param name="Revision">The revision that the write created, or the current revision if it changed nothing.</param>
public sealed record Written(long Uid, long Revision) : WriteReply(Uid, Revision)
{
    /// <summary>The value before the write, or null if the key was absent or the value was not requested.</summary>
    public StoredValue? Previous { get; init; }

    /// <summary>
    /// True if the previous value was requested but is no longer known. This can happen to a value above 4 KiB when a
    /// write is retried, or the node has no memory for responses.
    /// </summary>
    public bool PreviousOmitted { get; init; }
}

/// <summary>The reply to a <see cref="CompareAndSet"/> whose key was not as expected. Nothing changed.</summary>
/// <param name="Uid">The position of the attempt in the order of all writes.</param>
/// <param name="Revision">The revision at which the key was compared.</param>
public sealed record ConditionFailed(long Uid, long Revision) : WriteReply(Uid, Revision)
{
    /// <summary>The value that the key had, or null if the key was absent.</summary>
    public StoredValue? Current { get; init; }

    /// <summary>
    /// True if the key exists but its value is not in the reply. This can happen to a value above 4 KiB when a write
    /// is retried, or the node has no memory for responses.
    /// </summary>
    public bool CurrentOmitted { get; init; }
}
