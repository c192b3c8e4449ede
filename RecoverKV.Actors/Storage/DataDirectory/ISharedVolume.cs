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

    /// <summary>Reports what the replica needs. Kept data gives way to that. Returns null if the replica has the node
    /// to itself.</summary>
    /// <param name="used">The size of its files.</param>
    /// <param name="forCheckpoint">Measures what they may grow by without new data, on any thread.</param>
    /// <param name="fileBytes">The estimated maximum size of its checkpoint file.</param>
    VolumeShare? Claim(long used, Func<long> forCheckpoint, long fileBytes = 0);
}
