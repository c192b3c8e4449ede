namespace RecoverKV.Actors.Accounting;

/// <summary>The bounds of a <see cref="MemoryAccount"/>, in bytes. Each is a part of the one above it:
/// <see cref="Heap"/>, <see cref="Total"/>, <see cref="Ceiling"/>, <see cref="DataRoom"/>.</summary>
/// <param name="Heap">The heap that the node may use.</param>
/// <param name="Quota">The keys and values of all key spaces, as their quotas count them.</param>
/// <param name="History">What the key histories always get.</param>
/// <param name="Results">What the results for retries always get.</param>
/// <param name="Replication">What the log and the queues of the replicas always get.</param>
/// <param name="Floors">What the buffers of clients always get.</param>
internal sealed record MemoryLimits(long Heap, long Quota, long History, long Results, long Replication, long Floors)
{
    /// <summary>What the key histories get beside a full <see cref="Quota"/>, unless the node is short.</summary>
    public long MaxHistory { get; init; } = History;

    /// <summary>The scale of all fixed sizes. Only the simulator makes it smaller.</summary>
    public long Unit { get; init; } = 1024 * 1024;

    /// <summary>A process without data and clients.</summary>
    public long Process => 16 * Unit;

    /// <summary>An idle replica of an additional key space, with its actor system.</summary>
    public long Replica => Unit;

    /// <summary>The same with a full key history, log and queue at their minimums.</summary>
    public long BusyReplica => 4 * Unit;

    /// <summary>The bound of the account's sum. The rest of the heap is for garbage, and for what grows between two
    /// reports. Nodes that share a very small machine have less than their minimums, and keep their quota.</summary>
    public long Total => Math.Max(
        Heap - Math.Max(24 * Unit, Heap / 16),
        Process + Floors + History + Results + Replication + Math.Min(Quota, 64 * Unit) / 4 * 5);

    /// <summary>What the replicas may hold.</summary>
    public long Ceiling => Total - Process - Floors;

    /// <summary>What their keys and values may need.</summary>
    public long DataRoom => Ceiling - History - Results - Replication;

    /// <summary>The largest quota whose data fits.</summary>
    public long MaxQuota => Math.Max(Quota, DataIn(DataRoom));

    /// <summary>How much data, as a quota counts it, can be overwritten and deleted in this much memory. Very small
    /// keys and leases need more, which their replica's next report shows.</summary>
    public static long DataIn(long memory) => memory / 5 * 4;
}
