namespace RecoverKV.Client;

/// <summary>Options for storing a value.</summary>
public sealed record PutOptions
{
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

    /// <summary>
    /// Whether to fill <see cref="WriteResult.Previous"/> with the version that is replaced. The default is false.
    /// </summary>
    public bool ReturnPrevious { get; init; }
}
