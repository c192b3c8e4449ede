using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Gateway;

/// <summary>What becomes of a client's connection.</summary>
/// <param name="Clients">Takes it; null if it is refused, or is for the default space.</param>
/// <param name="Refusal">The reason for a refusal.</param>
/// <param name="Redirect">See <see cref="HandshakeResponse.Redirect"/>.</param>
internal readonly record struct SpaceRoute(ClientListener? Clients, string Refusal = "", string Redirect = "");

/// <summary>What the node's port and the default space pass on to the other key spaces. Thread-safe.</summary>
internal interface ISpaceRouter
{
    /// <summary>Whether the pool has any such space.</summary>
    bool HasSpaces { get; }

    /// <inheritdoc cref="NodeFigures.PoolFaults"/>
    IReadOnlyList<PoolFault>? Faults { get; }

    /// <summary>How far the node's replicas are, given the state and the id of the default space.</summary>
    RebuildState Rebuild(KeyValueState state, Guid cluster);

    /// <summary>The reply to a change of the members that must not go on, or not yet; otherwise null.</summary>
    MembershipReply? Check(MembershipRequest request);

    /// <summary>Whether the pool has spaces that serve, or this node cannot tell yet.</summary>
    bool MayServeSpaces { get; }

    /// <summary>Why the default space must not enable authentication yet; otherwise null. It asks all nodes, on
    /// another thread.</summary>
    Task<string?> CheckAuthAsync(Principal principal);

    /// <summary>Decides on a client's connection.</summary>
    SpaceRoute Route(HandshakeRequest request);

    /// <summary>Takes the authenticated connection of a node with <see cref="Role.Spaces"/> or
    /// <see cref="Role.Tunnel"/>.</summary>
    void Accept(HandshakeRequest request, PeerConnection connection);

    /// <summary>Checks and carries out a client's command, on another thread.</summary>
    Task<PoolReply> HandleAsync(PoolRequest request, Principal principal, string origin);
}

/// <summary>What the replica of any key space needs from its node. The defaults are those of a node without a server.
/// Thread-safe, and nothing blocks.</summary>
internal interface ISpaceHost
{
    /// <summary>False while the space is being created or deleted, and serves only nodes.</summary>
    bool IsOpen => true;

    /// <summary>The present limits.</summary>
    RateLimits Limits => default;

    /// <summary>The volume that it shares with the node's other spaces.</summary>
    ISharedVolume? Volume => null;

    /// <summary>The node's space for history files; null if the replica has the node to itself.</summary>
    Storage.HistoryFiles.HistoryDisk? HistoryDisk => null;

    /// <summary>The state of its archiver; null if it has none.</summary>
    ArchiveFigures? Archive => null;

    /// <summary>The node's memory account, if the clients of this space may see it.</summary>
    MemoryFigures? Memory => null;

    /// <summary>Reports what has been read from the disk so far.</summary>
    /// <exception cref="MemoryShortageException">The replica must stop.</exception>
    void Loaded(MemoryUse use)
    {
    }

    /// <summary>Reports what the running replica holds. Returns what it may hold; null leaves its
    /// settings.</summary>
    /// <exception cref="MemoryShortageException">The replica must stop.</exception>
    MemoryGrant? Hold(MemoryUse use, bool hasServed) => null;

    /// <summary>Reports the writes that its sequencer holds.</summary>
    void Sequencing(long bytes)
    {
    }
}
