using RecoverKV.Actors.Common;

namespace RecoverKV.Actors.Configuration;

/// <summary>How a node's disk is shared out among its key spaces.</summary>
internal static class SpaceDisk
{
    public const long MinQuota = 16 * MiB;

    private const long MiB = 1024 * 1024;

    /// <summary>What a replica with this memory quota reserves and may use. In pages, data takes up to twice its size,
    /// both in the checkpoint and in its write-ahead log. The second term is for the journal and the key history, and
    /// the third for the journal's write-ahead log and the writes in flight.</summary>
    public static long For(long quota) => 4 * quota + Math.Min(2 * quota, 1024 * MiB) + 32 * MiB;

    /// <summary>The disk space that a node has for spaces other than the default one, which keeps its
    /// <c>quota.disk</c>, or else twice its use.</summary>
    /// <param name="node">The node's settings.</param>
    /// <param name="sharers">The number of nodes that write to its volume.</param>
    /// <param name="defaultBytes">The size of the default space's files.</param>
    /// <param name="othersBytes">The size of the other replicas' files.</param>
    /// <exception cref="IOException">The volume cannot be queried.</exception>
    public static long CapacityOf(NodeSettings node, int sharers, long defaultBytes, long othersBytes)
    {
        var free = new Volume(node.Data).AvailableFreeSpace / sharers;
        var kept = node.Quota.Disk ?? Math.Max(MinQuota, 2 * defaultBytes);
        return Math.Max(0, free + othersBytes - Math.Max(0, kept - defaultBytes));
    }
}
