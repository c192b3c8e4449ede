namespace RecoverKV.Actors.Protocol;

/// <summary>What a replica may hold until its next report.</summary>
/// <param name="Quota">Its memory quota.</param>
/// <param name="Allowed">See <see cref="Protocol.Quota.Allowed"/>.</param>
internal readonly record struct MemoryGrant(long Quota, long? Allowed)
{
    /// <summary>Whether its node is short of memory, so that it must free what it can do without.</summary>
    public bool IsShort { get; init; }

    /// <inheritdoc cref="Protocol.Quota.HasExcessHistory"/>
    public bool HasExcessHistory { get; init; }

    /// <summary>What its node has left for buffers.</summary>
    public long FreeBuffers { get; init; }
}
