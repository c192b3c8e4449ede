namespace RecoverKV.Actors.Storage.DataDirectory;

/// <summary>What a replica may count on of the volume that it shares with other key spaces.</summary>
/// <param name="Floor">It is full while the volume has fewer free bytes.</param>
/// <param name="Kept">The bytes of deleted spaces, which count as free.</param>
/// <param name="Spare">What all spaces together can write before the node is short.</param>
internal sealed record VolumeShare(long Floor, long Kept, long Spare);

/// <summary>A node's volume, as one of its replicas sees it. The calls block on the disk.</summary>
internal interface ISharedVolume
{
    /// <summary>The number of nodes that write to it, which the directory of a key space does not tell.</summary>
    int Sharers { get; }

    /// <summary>Reports the size of the replica's files, and what its next checkpoint may add. Kept data gives way to
    /// that. Returns null if the replica has the node to itself. The function measures the latter, on any
    /// thread.</summary>
    VolumeShare? Claim(long used, Func<long> forCheckpoint);

    /// <summary>Deletes kept data until so many more bytes fit, or none is left.</summary>
    void MakeRoom(long bytes);
}
