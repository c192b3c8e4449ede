namespace RecoverKV.Client.Contracts;

/// <summary>The measurements in a node's status. Metrics, <c>/status</c> and the console all show these.</summary>
internal sealed record NodeFigures
{
    /// <summary>What the keys and values take in memory, as the quota counts it.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>The most that they may take.</summary>
    public long MemoryQuota { get; init; }

    /// <summary>The node's memory account; null from a key space.</summary>
    public MemoryFigures? Memory { get; init; }

    /// <summary>The size of the data directory.</summary>
    public long DiskBytes { get; init; }

    /// <summary>The size at which the node rejects writes that add data: its quota or what the volume has left,
    /// without the space for the next checkpoint. 0 until the disk has been measured.</summary>
    public long DiskQuota { get; init; }

    /// <summary>Whether the node has no space for more data, in memory or on disk.</summary>
    public bool IsFull { get; init; }

    /// <summary>The watches that the node serves.</summary>
    public long Watches { get; init; }

    /// <summary>The client leases in the node's state.</summary>
    public long Leases { get; init; }

    /// <summary>The open connections of clients, over all fronts.</summary>
    public long Connections { get; init; }

    /// <summary>The members of the node's view.</summary>
    public IReadOnlyList<MemberFigures> Members { get; init; } = [];

    /// <summary>The learners of the node's view, with the observers.</summary>
    public IReadOnlyList<MemberFigures> Learners { get; init; } = [];

    /// <summary>What the node is in its own view.</summary>
    public NodeStanding Standing { get; init; }

    /// <summary>Why the node serves from outside the in-sync set, if it does.</summary>
    public OutsideReason Outside { get; init; }

    /// <summary>The pool as the node sees it, ordered by name; empty while the node is in no pool.</summary>
    public IReadOnlyList<PoolMember> Pool { get; init; } = [];

    /// <summary>The URLs at which the node serves etcd's API.</summary>
    public IReadOnlyList<string> EtcdUrls { get; init; } = [];

    /// <summary>The URL of the node's web console; null if it has none that other machines of the cluster can
    /// reach.</summary>
    public string? ConsoleUrl { get; init; }

    /// <summary>The address of the node's store actor; null if it has none that other machines can reach.</summary>
    public string? ActorPath { get; init; }

    /// <summary>The state of the node's archiver; null if it has none.</summary>
    public ArchiveFigures? Archive { get; init; }

    /// <summary>Whether its pool has key spaces besides the default one.</summary>
    public bool HasSpaces { get; init; }

    /// <summary>What its latest survey of the pool has found, without the names of spaces; null if it has no recent
    /// one. Only the sequencer of the default space makes surveys.</summary>
    public IReadOnlyList<PoolFault>? PoolFaults { get; init; }

    /// <summary>How far its replicas of those spaces are.</summary>
    public RebuildState Rebuild { get; init; }

    /// <summary>Whether it takes no read leases.</summary>
    public bool ReadsByMajority { get; init; }

    /// <summary>Whether it knows of a sequencer that commits writes.</summary>
    public bool? TakesWrites { get; init; }

    /// <summary>Its round trip to a majority in milliseconds, if that lengthens its timeouts; otherwise 0.</summary>
    public long SlowMajority { get; init; }

    /// <summary>The time since the node completed a checkpoint; null if it has none.</summary>
    public TimeSpan? CheckpointAge { get; init; }

    /// <summary>The uid of that checkpoint.</summary>
    public long CheckpointUid { get; init; }

    /// <summary>How far back its key history reaches.</summary>
    public HistoryFigures? History { get; init; }

    /// <summary>How much of a peer's state the node has copied, from 0 to 1; null if it copies none.</summary>
    public double? TransferProgress { get; init; }

    /// <summary>The members that copy this node's state over a link that is too slow.</summary>
    public IReadOnlyList<SlowMember> SlowMembers { get; init; } = [];

    /// <summary>The reads and scans that the node's process has served.</summary>
    public RequestTotals Reads { get; init; } = RequestTotals.None;

    /// <summary>The writes that the node's process has served. Each counts on the node that its client
    /// called.</summary>
    public RequestTotals Writes { get; init; } = RequestTotals.None;
}

/// <summary>How far back a replica's key history reaches.</summary>
/// <param name="Revision">The oldest revision that a revert can return to.</param>
/// <param name="Time">When that was written; null if it is unknown.</param>
/// <param name="DiskBytes">The size of its history files.</param>
internal sealed record HistoryFigures(long Revision, DateTimeOffset? Time, long DiskBytes)
{
    /// <summary>Whether it copies older files from a peer, or has yet to ask for them.</summary>
    public bool IsCopying { get; init; }
}

/// <summary>A member whose link is too slow for it to catch up. The rates are in bytes per second.</summary>
internal sealed record SlowMember(string Node, long LinkRate, long WriteRate)
{
    public static string Show(long rate) => FormattableString.Invariant($"{rate / 1e6:0.00} MB/s");

    public override string ToString() =>
        $"{Node} cannot catch up: its link carries {Show(LinkRate)}, and clients write {Show(WriteRate)}";
}

/// <summary>What a node's heap holds for all its key spaces, in bytes.</summary>
/// <param name="Limit">The bound of their sum.</param>
/// <param name="Process">The program and the actor systems.</param>
/// <param name="Data">Keys, values, leases and users, with their indexes.</param>
/// <param name="History">Key histories.</param>
/// <param name="Results">Sessions, and their results for retries.</param>
/// <param name="Log">Log entries.</param>
/// <param name="Transfers">States that are being copied from peers.</param>
/// <param name="Buffers">Connections, requests, responses and watches.</param>
internal sealed record MemoryFigures(
    long Limit, long Process, long Data, long History, long Results, long Log, long Transfers, long Buffers)
{
    /// <summary>The parts, with the names that users see.</summary>
    public (string Name, long Bytes)[] Parts =>
    [
        ("process", Process), ("data", Data), ("history", History), ("results", Results), ("log", Log),
        ("transfers", Transfers), ("buffers", Buffers),
    ];

    public long Used => Process + Data + History + Results + Log + Transfers + Buffers;
}

/// <summary>The state of a node's archiver.</summary>
/// <param name="Age">The age of the newest restorable point: the time since the archive was last known to have every
/// change. Null unless the node is the sequencer and knows such a point.</param>
/// <param name="Revision">The revision of that point; 0 if none is known.</param>
/// <param name="Holes">How often this process has had to start a new chain because a part of the log was lost.</param>
/// <param name="Problem">Why uploads or deletions fail; null if they do not.</param>
internal sealed record ArchiveFigures(TimeSpan? Age = null, long Revision = 0, long Holes = 0, string? Problem = null);

/// <summary>What a node is in a cluster.</summary>
internal enum NodeStanding
{
    /// <summary>A member, or a node that will form the first view.</summary>
    Member = 0,

    /// <summary>It has been added and is catching up, or it is an observer.</summary>
    Learner = 1,

    /// <summary>It has no data and waits to be added: it is joining, or it is a spare.</summary>
    Waiting = 2,

    /// <summary>It has been removed.</summary>
    Removed = 3,
}

/// <summary>Why a node that serves clients is outside the in-sync set.</summary>
internal enum OutsideReason
{
    /// <summary>The node is in-sync, or it does not serve.</summary>
    None = 0,

    /// <summary>It is a member that is about to be admitted.</summary>
    Rejoining = 1,

    /// <summary>It is a member that would delay writes.</summary>
    Slow = 2,

    /// <summary>It is a member that has left the set too often.</summary>
    Flapping = 3,

    /// <summary>It is an observer.</summary>
    Observer = 4,
}

/// <summary>A member or a learner of a view.</summary>
/// <param name="Node">Its id.</param>
/// <param name="IsInSync">Whether writes wait for it.</param>
/// <param name="Lag">How many committed writes it has not acknowledged. Only the sequencer knows this.</param>
/// <param name="IsObserver">Whether it is a learner that serves clients and is not promoted.</param>
internal readonly record struct MemberFigures(string Node, bool IsInSync, long? Lag, bool IsObserver = false);

/// <summary>A node of the pool, as gossip describes it.</summary>
/// <param name="Node">Its id.</param>
/// <param name="Address">Its address, as "host:port".</param>
/// <param name="Zone">Its zone; empty if it has none.</param>
/// <param name="Version">The release that it runs, such as "0.2.0".</param>
/// <param name="IsReachable">Whether it answers the heartbeats of the pool.</param>
/// <param name="IsSpare">Whether it waits to replace a member.</param>
internal sealed record PoolMember(
    string Node, string Address, string Zone, string Version, bool IsReachable, bool IsSpare);

/// <summary>Counts since the start of a node's process.</summary>
/// <param name="Count">The requests that were answered, without redirects.</param>
/// <param name="Failed">Those of them that were rejected or failed.</param>
/// <param name="Latencies">How many timed requests fell into each bucket of <see cref="Bounds"/>, and last how many
/// took longer. The buckets are not cumulative. Not every request is timed.</param>
internal sealed record RequestTotals(long Count, long Failed, IReadOnlyList<long> Latencies)
{
    /// <summary>The upper bounds of the latency buckets, in seconds. They are part of the wire format.</summary>
    public static IReadOnlyList<double> Bounds { get; } =
        [0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

    /// <summary>No requests.</summary>
    public static RequestTotals None { get; } = new(0, 0, new long[Bounds.Count + 1]);
}
