namespace RecoverKV.Client.Akka;

/// <summary>
/// Grants a lease. The reply is <see cref="LeaseGranted"/>. The lease expires, and its keys are deleted, unless it
/// has <see cref="KeepAlive"/>, or the application sends <see cref="LeaseKeepAlive"/> in time.
/// </summary>
/// <param name="TimeToLive">How long the lease outlives its grant or its last renewal.</param>
public sealed record LeaseGrant(TimeSpan TimeToLive) : StoreWrite
{
    /// <summary>A positive id for the lease, or 0 to have one assigned.</summary>
    public long Lease { get; init; }

    /// <summary>Whether the store actor in the application renews the lease until the sender stops. The sender must be
    /// an actor, which gets <see cref="LeaseLost"/> if the lease ends.</summary>
    public bool KeepAlive { get; init; }
}

/// <summary>A lease with <see cref="LeaseGrant.KeepAlive"/> has ended, or could not be renewed and is about to expire.
/// It is not renewed any more.</summary>
/// <param name="Lease">The id of the lease.</param>
/// <param name="Message">One line for a person, which names the cause.</param>
public sealed record LeaseLost(long Lease, string Message) : StoreReply;

/// <summary>The reply to <see cref="LeaseGrant"/>.</summary>
/// <param name="Uid">The position of the grant in the order of all writes.</param>
/// <param name="Revision">The current revision.</param>
/// <param name="Lease">The id of the lease.</param>
/// <param name="TimeToLive">Its time to live. Count it from the moment when the request was first sent.</param>
public sealed record LeaseGranted(long Uid, long Revision, long Lease, TimeSpan TimeToLive) : WriteReply(Uid, Revision);

/// <summary>Renews a lease for its full time to live. The reply is <see cref="LeaseRenewed"/>.</summary>
/// <param name="Lease">The id of the lease.</param>
public sealed record LeaseKeepAlive(long Lease) : StoreRequest;

/// <summary>The reply to <see cref="LeaseKeepAlive"/>.</summary>
/// <param name="Lease">The id of the lease.</param>
/// <param name="TimeToLive">Its time to live. Count it from the moment when the request was sent.</param>
public sealed record LeaseRenewed(long Lease, TimeSpan TimeToLive) : StoreReply;

/// <summary>Revokes a lease and deletes its keys. The reply is <see cref="LeaseRevoked"/>.</summary>
/// <param name="Lease">The id of the lease.</param>
public sealed record LeaseRevoke(long Lease) : StoreWrite;

/// <summary>The reply to <see cref="LeaseRevoke"/>.</summary>
/// <param name="Uid">The position of the revocation in the order of all writes.</param>
/// <param name="Revision">The revision that deleted the keys, or the current revision if there were none.</param>
/// <param name="Lease">The id of the lease.</param>
public sealed record LeaseRevoked(long Uid, long Revision, long Lease) : WriteReply(Uid, Revision);

/// <summary>Reads the remaining time and the keys of a lease. The reply is <see cref="LeaseInfo"/>.</summary>
/// <param name="Lease">The id of the lease.</param>
public sealed record LeaseTimeToLive(long Lease) : StoreRequest;

/// <summary>The reply to <see cref="LeaseTimeToLive"/>.</summary>
/// <param name="Lease">The id of the lease.</param>
/// <param name="TimeToLive">The time to live with which the lease was granted.</param>
/// <param name="Remaining">The time until the lease expires.</param>
/// <param name="Keys">The keys attached to the lease, in key order.</param>
/// <param name="MoreKeys">Whether the lease has more keys than fit into the reply.</param>
public sealed record LeaseInfo(
    long Lease, TimeSpan TimeToLive, TimeSpan Remaining, IReadOnlyList<Key> Keys, bool MoreKeys) : StoreReply;
