using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>A key of the catalogue, with the revision that last changed it.</summary>
internal sealed record StoredKey(Key Key, ReadOnlyMemory<byte> Value, long Revision = 0);

/// <summary>The default space as one node sees it. It has the pool's members, users and catalogue. Reads are
/// linearizable, and throw a <see cref="RecoverKvException"/> if the space is not available, as writes do.</summary>
internal interface IPoolRoot
{
    /// <summary>The cluster id in the node's data directory; empty for a spare.</summary>
    Guid Cluster { get; }

    ClusterView? View { get; }

    /// <summary>The nodes that gossip knows.</summary>
    IReadOnlyList<PoolMember> Gossip { get; }

    /// <summary>The cluster to which the node's contacts have led it.</summary>
    Guid? Joined { get; }

    bool IsAuthEnabled { get; }

    Task<NodeStatus?> StatusAsync();

    /// <summary>The refusal of a client that may not manage the pool; otherwise null.</summary>
    Task<PoolResult?> AuthorizeAsync(Principal principal, string origin);

    void Audit(Principal principal, string action);

    Task<ReadOnlyMemory<byte>?> ReadAsync(Key key);

    Task<List<StoredKey>> ReadAllAsync(Key prefix, CancellationToken stop);

    /// <summary>Writes keys, and returns their revision; null if the guard is not at the given revision.</summary>
    Task<long?> TryWriteAsync(Key guard, long revision, List<StoredKey> keys, CancellationToken stop);
}
