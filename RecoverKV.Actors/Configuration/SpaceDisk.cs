namespace RecoverKV.Actors.Configuration;

/// <summary>How a node's disk is shared out among its key spaces.</summary>
internal static class SpaceDisk
{
    /// <summary>What a replica with this memory quota reserves: a checkpoint, its write-ahead log and the
    /// journal.</summary>
    public static long For(long quota) => 4 * quota;

    /// <summary>The disk space that a node has for spaces other than the default one, which keeps twice its
    /// use.</summary>
    /// <param name="node">The node's settings.</param>
    /// <param name="defaultBytes">The size of the default space's files.</param>
    /// <param name="othersBytes">The size of the other replicas' files.</param>
    /// <exception cref="IOException">The volume cannot be queried.</exception>
    public static long CapacityOf(NodeSettings node, long defaultBytes, long othersBytes) =>
        Math.Max(0, new DriveInfo(node.Data).AvailableFreeSpace + othersBytes - defaultBytes);
}
