using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>The nodes that a client reads from in preference to the in-sync members.</summary>
/// <param name="Zone">The client's zone; null if it has none.</param>
/// <param name="OwnNode">The node whose front the client serves; null for other clients. Reading from it
/// needs no socket.</param>
internal sealed record ReadPreference(string? Zone, ContactPoint? OwnNode)
{
    /// <summary>Whether a member or an observer is preferred.</summary>
    internal bool Prefers(NodeRoute route) => (Zone is not null && route.Zone == Zone) || route.Where == OwnNode;
}
