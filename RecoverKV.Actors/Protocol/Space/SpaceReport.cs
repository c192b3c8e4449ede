using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>What a replica has no space in for more data.</summary>
[Flags]
internal enum Lack
{
    /// <summary>There is space.</summary>
    None = 0,

    /// <summary>Its memory: <see cref="ProtocolOptions.MemoryQuota"/>.</summary>
    Memory = 1,

    /// <summary>Its disk, according to its host.</summary>
    Disk = 2,

    /// <summary>Its node's memory for key history, which a compaction frees.</summary>
    History = 4,
}

/// <summary>An in-sync member that is out of space.</summary>
internal readonly record struct MemberShortage(NodeId Node, Lack Lacks);

/// <summary>How much more data a replica can store, as of one moment. A write that adds data is accepted only while
/// every in-sync member has space for it. Deletions are always accepted.</summary>
/// <param name="Node">The replica's node.</param>
/// <param name="Usage">What its state takes.</param>
/// <param name="MemoryQuota">The most that the state may take in memory.</param>
/// <param name="MaxCheckpoint">The largest checkpoint that fits on its disk.</param>
/// <param name="DiskFull">Why its disk has no space; null if it has.</param>
/// <param name="MayFreeDisk">Whether the next checkpoint may free the space of recent writes.</param>
/// <param name="HistoryBesideQuota">The key history that does not count toward the quota.</param>
/// <param name="Allowed">See <see cref="Quota.Allowed"/>.</param>
internal readonly record struct SpaceReport(
    NodeId Node, StateUsage Usage, long MemoryQuota, long MaxCheckpoint, string? DiskFull, bool MayFreeDisk,
    long HistoryBesideQuota = long.MaxValue, long? Allowed = null)
{
    public const string WaitsForHistory = "waiting for the key history to be compacted";

    // A write is in the journal, in its write-ahead log and in the next checkpoint.
    private const int CopiesOnDisk = 3;

    /// <inheritdoc cref="Quota.HasExcessHistory"/>
    public bool HasExcessHistory { get; init; }

    public Remedies Remedies { get => field ?? Remedies.OfCluster; init; }

    private long MaxMemory => Allowed ?? MemoryQuota;

    /// <summary>By how much the data may grow. A checkpoint frees disk space as the data comes, so the disk counts only
    /// once it is full.</summary>
    public long FreeBytes => DiskFull is not null && !MayFreeDisk ? 0 : Math.Max(0, MaxMemory - Usage.Memory);

    /// <summary>What the replica reports to the sequencer in its heartbeat acknowledgements.</summary>
    public Lack Lacks =>
        (Usage.Memory >= MaxMemory ? Lack.Memory : Lack.None)
        | (HasExcessHistory ? Lack.History : Lack.None)
        | (DiskFull is not null || Usage.Checkpoint >= MaxCheckpoint ? Lack.Disk : Lack.None);

    /// <summary>The response to a write that does not fit; null if it fits. It is Busy, which clients retry, if the
    /// space may come back by itself.</summary>
    /// <param name="space">What the write needs.</param>
    /// <param name="reserved">What the writes in flight need. They count as if all their keys were new, so the state
    /// never exceeds a quota that all members share.</param>
    /// <param name="others">The other in-sync members that are out of space.</param>
    public (WriteStatus Status, string Reason)? Refusal(long space, long reserved, MemberShortage[] others)
    {
        if (Shortage(reserved + space, others) is null)
        {
            return Usage.History - HistoryBesideQuota > MaxMemory - Usage.Memory - reserved - space
                || HasExcessHistory || Array.Exists(others, static other => other.Lacks.HasFlag(Lack.History))
                ? (WriteStatus.Busy, WaitsForHistory)
                : null;
        }

        if (Shortage(space, others) is not var (lack, reason))
            return (WriteStatus.Busy, "waiting for writes in flight");
        return lack == Lack.Disk && MayFreeDisk
            ? (WriteStatus.Busy, $"waiting for a checkpoint to free space, because {reason}")
            : (WriteStatus.Full, lack == Lack.Disk ? reason + Remedies.ShortNode : reason);
    }

    /// <summary>Whether a checkpoint would not fit on the disk after a write that needs this much space.</summary>
    public bool IsDiskTooTight(long space) => space > 0 && Usage.Checkpoint > MaxCheckpoint - space;

    /// <summary>For the status of the sequencer's node: why the cluster is full or nearly so; null if it is
    /// not.</summary>
    public string? DescribeCluster(MemberShortage[] others) =>
        Shortage(Math.Max(1, MaxMemory / 64), MaxCheckpoint / 64, others) switch
        {
            null => null,
            (Lack.Disk, var reason) when MayFreeDisk => $"writes wait for a checkpoint to free space, because {reason}",
            var (_, reason) => $"the store is full: {reason}",
        };

    /// <summary>For the status of any other node: why it is full; null if it is not.</summary>
    public string? DescribeNode() =>
        DiskFull is not null ? $"its disk is full: {DiskFull}"
        : (Lacks & ~Lack.History) != Lack.None ? $"it cannot store more data: {NoMemory(Node)}"
        : null;

    private (Lack Lack, string Reason)? Shortage(long space, MemberShortage[] others) => Shortage(space, space, others);

    private (Lack Lack, string Reason)? Shortage(long inMemory, long inCheckpoint, MemberShortage[] others)
    {
        if (Usage.Memory + inMemory > MaxMemory) return (Lack.Memory, NoMemory(Node));
        // R13: after a large deletion, the next write frees more disk space than it takes, and nothing else would.
        var freesDisk = Usage.FreedByNextWrite > CopiesOnDisk * inMemory;
        if (!freesDisk && DiskFull is not null) return (Lack.Disk, $"the disk of {Node} is full: {DiskFull}");
        if (!freesDisk && Usage.Checkpoint > MaxCheckpoint - inCheckpoint)
            return (Lack.Disk, $"the disk of {Node} is full: a larger checkpoint would not fit");
        foreach (var (node, lacks) in others)
        {
            if (lacks.HasFlag(Lack.Disk) && !freesDisk) return (Lack.Disk, $"the disk of {node} is full");
            if (lacks.HasFlag(Lack.Memory)) return (Lack.Memory, NoMemory(node));
        }

        return null;
    }

    // The replicas of a key space have one quota, so a follower that is full before the sequencer lacks real memory.
    private string NoMemory(NodeId node) => (node == Node ? Allowed < MemoryQuota : Allowed is not null)
        ? $"{node} is short of memory, so this key space cannot grow (recoverkv.memory-limit)"
            + Remedies.ShortNode
        : $"the memory quota of {node} is used up ({Remedies.Quota})";
}
