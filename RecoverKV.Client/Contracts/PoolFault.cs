namespace RecoverKV.Client.Contracts;

/// <summary>The numbers are part of the wire format.</summary>
internal enum PoolFaultKind
{
    NodeDown = 1,
    ShortOfMemory = 2,
    ShortOfDisk = 3,
    SpaceUnavailable = 4,
    SpaceOrphaned = 5,
    SpaceFull = 6,
    SpaceDegraded = 7,
    ArchiveBehind = 8,
}

/// <summary>Something that a survey of the pool has found wrong.</summary>
/// <param name="Kind">What it is.</param>
/// <param name="Name">The node or the key space; empty if the caller may not know it.</param>
/// <param name="Cause">Null if that is unknown, or the caller may not know it.</param>
internal sealed record PoolFault(PoolFaultKind Kind, string Name = "", string? Cause = null)
{
    internal bool IsOfNode => Kind is >= PoolFaultKind.NodeDown and <= PoolFaultKind.ShortOfDisk;
}
