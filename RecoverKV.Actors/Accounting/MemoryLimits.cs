namespace RecoverKV.Actors.Accounting;

/// <summary>The floors and caps of a <see cref="MemoryAccount"/>, in bytes. Each of these is a part of the one before
/// it: <see cref="Heap"/>, <see cref="Total"/>, <see cref="ReplicasCap"/>, <see cref="DataCap"/>.</summary>
/// <param name="Heap">The heap that the node may use.</param>
/// <param name="Quota">That of all key spaces together.</param>
/// <param name="HistoryFloor">That of the key histories.</param>
/// <param name="ResultsFloor">That of the results for retries.</param>
/// <param name="ReplicationFloor">That of the log and the queues of the replicas.</param>
/// <param name="BuffersFloor">That of all buffers of clients.</param>
internal sealed record MemoryLimits(
    long Heap, long Quota, long HistoryFloor, long ResultsFloor, long ReplicationFloor, long BuffersFloor)
{
    /// <summary>That of the key histories beside a full <see cref="Quota"/>.</summary>
    public long HistoryCap { get; init; } = HistoryFloor;

    /// <summary>The scale of all fixed sizes. Only the simulator makes it smaller.</summary>
    public long Unit { get; init; } = 1024 * 1024;

    /// <summary>A process without data and clients.</summary>
    public long Process => 16 * Unit;

    /// <summary>An idle replica of an additional key space, with its actor system.</summary>
    public long Replica => Unit;

    /// <summary>The same with a full key history, log and queue at their minimums.</summary>
    public long BusyReplica => 4 * Unit;

    /// <summary>The cap of the whole account. The rest of the heap is for garbage, and for what grows between two
    /// reports. Nodes that share a very small machine have less than their floors, and keep their quota.</summary>
    public long Total => Math.Max(
        Heap - Math.Max(24 * Unit, Heap / 16), Process + BuffersFloor + Floors + Math.Min(Quota, 64 * Unit) / 4 * 5);

    public long ReplicasCap => Total - Process - BuffersFloor;

    /// <summary>The cap of what their data needs.</summary>
    public long DataCap => ReplicasCap - Floors;

    /// <summary>The largest quota whose data fits.</summary>
    public long QuotaCap => Math.Max(Quota, DataIn(DataCap));

    // Those of the replicas, apart from their data.
    private long Floors => HistoryFloor + ResultsFloor + ReplicationFloor;

    /// <summary>How much data, as a quota counts it, needs this much memory. Very small keys and leases need more,
    /// which their replica's next report shows.</summary>
    public static long DataIn(long memory) => memory / 5 * 4;
}
