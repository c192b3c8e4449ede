namespace RecoverKV.Client;

/// <summary>The condition of a key space.</summary>
public enum SpaceState
{
    /// <summary>All its replicas serve.</summary>
    Ready = 0,

    /// <summary>It is being created or restored, and serves no client yet.</summary>
    Creating = 1,

    /// <summary>It serves, while a replica is being added or removed, or waits for that.</summary>
    Moving = 2,

    /// <summary>It serves, but one of its replicas does not.</summary>
    Degraded = 3,

    /// <summary>It has no sequencer.</summary>
    Unavailable = 4,
}

/// <summary>A key space. The figures are 0 if none of its replicas has responded.</summary>
public sealed class SpaceInfo
{
    /// <summary>Its name.</summary>
    public string Name { get; init; } = "";

    /// <summary>Its condition.</summary>
    public SpaceState State { get; init; }

    /// <summary>Its cluster id.</summary>
    public Guid Cluster { get; init; }

    /// <summary>Its settings. None of them is null.</summary>
    public SpaceOptions Options { get; init; } = new();

    /// <summary>Whether only its replicas are left, which the pool's catalogue does not list. It is then
    /// <see cref="SpaceState.Unavailable"/> until it is adopted, and a listed space may have the same name.</summary>
    public bool IsOrphaned { get; init; }

    /// <summary>Whether a replica with data has responded. Otherwise its figures and
    /// <see cref="IsAuthEnabled"/> are unknown.</summary>
    public bool HasFigures { get; init; }

    /// <summary>How much of its quota it uses.</summary>
    public long UsedBytes { get; init; }

    /// <summary>The size of its largest replica on the disk; null if that is unknown.</summary>
    public long? DiskBytes { get; init; }

    /// <summary>The disk space that each replica reserves; null if that is unknown.</summary>
    public long? DiskReservedBytes { get; init; }

    /// <summary>The oldest revision that a revert can return to; null if that is unknown.</summary>
    public long? OldestRevision { get; init; }

    /// <summary>When that revision was written; null if that is unknown.</summary>
    public DateTimeOffset? OldestTime { get; init; }

    /// <summary>The 99th percentile of the reads of the last one to two minutes, at the slowest replica; null if none
    /// was measured.</summary>
    public TimeSpan? ReadLatency { get; init; }

    /// <summary>The same as <see cref="ReadLatency"/> for writes.</summary>
    public TimeSpan? WriteLatency { get; init; }

    /// <summary>Whether its sequencer reports that the archive has no restorable point in the last minute.</summary>
    public bool IsArchiveBehind { get; init; }

    /// <summary>Whether it refuses writes that add data, or is about to. A replica's
    /// <see cref="SpaceReplicaInfo.Problem"/> says why.</summary>
    public bool IsFull { get; init; }

    /// <summary>How many fewer replicas serve than it should have.</summary>
    public int MissingReplicas => Math.Max(0, (Options.Replicas ?? 0) - Replicas.Count(replica => replica.IsServing));

    /// <summary>The number of its keys.</summary>
    public long Keys { get; init; }

    /// <summary>Its revision.</summary>
    public long Revision { get; init; }

    /// <summary>Whether its clients must authenticate.</summary>
    public bool IsAuthEnabled { get; init; }

    /// <summary>Its replicas, including those that are being added or removed.</summary>
    public IReadOnlyList<SpaceReplicaInfo> Replicas { get; init; } = [];
}

/// <summary>A replica of a key space.</summary>
public sealed class SpaceReplicaInfo
{
    /// <summary>Its node.</summary>
    public string Node { get; init; } = "";

    /// <summary>Whether it serves clients.</summary>
    public bool IsServing { get; init; }

    /// <summary>Whether it is the space's sequencer.</summary>
    public bool IsSequencer { get; init; }

    /// <summary>Whether it is going to be removed.</summary>
    public bool IsLeaving { get; init; }

    /// <summary>What is wrong with it; null if nothing is.</summary>
    public string? Problem { get; init; }
}

/// <summary>A node of the pool.</summary>
public sealed class PoolNodeInfo
{
    /// <summary>Its id.</summary>
    public string Name { get; init; } = "";

    /// <summary>Its address, as "host:port".</summary>
    public string Address { get; init; } = "";

    /// <summary>Its zone; empty if it has none.</summary>
    public string Zone { get; init; } = "";

    /// <summary>The memory that it has for key spaces; 0 if it has not responded.</summary>
    public long CapacityBytes { get; init; }

    /// <summary>The quotas of its replicas, with their overhead.</summary>
    public long ReservedBytes { get; init; }

    /// <summary>The disk space that it has for key spaces; null if that is unknown.</summary>
    public long? DiskCapacityBytes { get; init; }

    /// <summary>The disk space that its replicas reserve; null if that is unknown.</summary>
    public long? DiskReservedBytes { get; init; }

    /// <summary>The number of its replicas, without that of the default space.</summary>
    public int Replicas { get; init; }

    /// <summary>How many of those are sequencers.</summary>
    public int Sequencers { get; init; }

    /// <summary>Whether it gets no replicas.</summary>
    public bool IsDrained { get; init; }

    /// <summary>Why it has not responded; null if it has.</summary>
    public string? Problem { get; init; }
}

/// <summary>The move of one replica.</summary>
/// <param name="Space">The key space.</param>
/// <param name="From">The node that loses its replica.</param>
/// <param name="To">The node that gets one.</param>
public sealed record SpaceMove(string Space, string From, string To);
