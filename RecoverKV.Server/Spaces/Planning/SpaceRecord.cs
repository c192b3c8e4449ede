using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>The numbers are part of the stored format.</summary>
internal enum SpacePhase
{
    /// <summary>Its nodes form an empty cluster. In no other phase may they do that.</summary>
    Founding = 0,

    /// <summary>Its first node gets a backup, and the others join.</summary>
    Restoring = 1,
    Open = 2,

    /// <summary>The record stays, so that a node that was away stops its replica.</summary>
    Deleted = 3,
}

/// <summary>A deleted or replaced store whose replicas keep their files, as orphans do.</summary>
/// <param name="Space">Its last record.</param>
/// <param name="State">What has happened to it.</param>
/// <param name="Since">When.</param>
/// <param name="Until">When each node deletes its replica; null if only the operator does.</param>
internal sealed record KeptStore(SpaceRecord Space, StoreState State, DateTimeOffset Since, DateTimeOffset? Until)
{
    /// <summary>Null if no replica has told them.</summary>
    public StoreFigures? Figures { get; init; }

    /// <summary>Whether it is known to have authentication disabled.</summary>
    public bool HasNoAuth { get; init; }
}

/// <summary>What is wished for a key space. Its own view decides who its members are.</summary>
/// <param name="Id">Tells it from earlier spaces of the same name.</param>
/// <param name="Name">Its name.</param>
/// <param name="Phase">Its phase.</param>
/// <param name="Quota">Its memory quota.</param>
/// <param name="Nodes">The nodes that should be its members.</param>
internal sealed record SpaceRecord(Guid Id, string Name, SpacePhase Phase, long Quota, string[] Nodes) : CatalogueRecord
{
    public const long MinQuota = 16L << 20, DefaultQuota = 1L << 30, MaxQuota = 1L << 40;

    /// <summary>The memory of a replica without data.</summary>
    public const long Overhead = 4 * 1024 * 1024;

    /// <summary>Nodes that may still be members.</summary>
    public string[] Leaving { get; init => field = value ?? []; } = [];

    /// <summary>What <see cref="Nodes"/> becomes when it is this space's turn to move; null if nothing waits.</summary>
    public string[]? Planned { get; init; }

    /// <summary>Its cluster id, which names its archive; empty until the controller has recorded it.</summary>
    public Guid Cluster { get; init; }

    /// <summary>The space that is deleted when this one opens; empty if there is none.</summary>
    public Guid Replaces { get; init; }

    /// <summary>For a deleted space; null if its replicas are erased.</summary>
    public KeptStore? Kept { get; init; }

    /// <summary>For an undo, the kept space whose data it has.</summary>
    public Guid Source { get; init; }

    /// <summary>The space whose users it continues; empty if it has begun with others.</summary>
    public Guid UsersOf { get; init; }

    /// <summary>The cluster ids under which earlier pools knew it, the latest first; null if there are none.</summary>
    public Guid[]? FormerClusters { get; init; }

    /// <summary>Until it opens: whether that space is known to have authentication disabled.</summary>
    public bool InheritsNoUsers { get; init; }

    /// <summary>Until it opens: whether its backup is an empty one, which only serves to raise its revision.</summary>
    public bool StartsEmpty { get; init; }

    /// <summary>Whether the replica that it is made from may lack writes.</summary>
    public bool IsLossy { get; init; }

    /// <summary>How far it has got at least, as of its opening or deletion; null if that is unknown.</summary>
    public StoreFigures? Figures { get; init; }

    /// <summary>Until it opens, the last figures of the space that it <see cref="Replaces"/>.</summary>
    public StoreFigures? ReplacedFigures { get; init; }

    /// <summary>Until it opens, the size of the checkpoint that it starts with; null if that is unknown.</summary>
    public long? ExpectedBytes { get; init; }

    /// <summary>The memory that it uses, while that exceeds a lowered quota; otherwise 0.</summary>
    public long Overuse { get; init; }

    public int EtcdPort { get; init; }

    public int RateLimit { get; init; }

    public int UserRateLimit { get; init; }

    /// <summary>The token of the last command that changed it.</summary>
    public Guid ChangedBy { get; init; }

    /// <summary>Those of the command that has opened it, whose client may ask another controller again.</summary>
    public string[]? Warnings { get; init; }

    /// <inheritdoc cref="StoreInfo.Id"/>
    internal Guid StoreId => Cluster == Guid.Empty ? Id : Cluster;

    internal Guid[] Formerly => FormerClusters ?? [];

    /// <summary>Whether it is being created without data.</summary>
    internal bool IsBeingFounded => Phase == SpacePhase.Founding || StartsEmpty;

    /// <summary>Its nodes once all moves are done.</summary>
    internal string[] Target => Planned ?? Nodes;

    /// <summary>The nodes that have a replica, or will.</summary>
    internal IEnumerable<string> Hosts =>
        Leaving is [] && Planned is null ? Nodes : Nodes.Union(Leaving).Union(Target);

    /// <summary>The name of a replica's data directory.</summary>
    internal string Directory => $"{Name}.{Id.ToString("N")[..12]}";

    /// <summary>What a replica reserves of its node's memory.</summary>
    internal long Cost => Math.Max(Quota, Overuse) + Overhead;

    /// <summary>The record that reserves at least so much, in whole MiB so that it changes seldom.</summary>
    internal SpaceRecord Using(long bytes) => this with { Overuse = bytes > Quota ? ((bytes >> 20) + 1) << 20 : 0 };

    /// <summary>This record with the settings that a space inherits from its predecessor.</summary>
    internal SpaceRecord WithSettingsOf(SpaceRecord old) => this with
    {
        Quota = old.Quota,
        EtcdPort = old.EtcdPort,
        RateLimit = old.RateLimit,
        UserRateLimit = old.UserRateLimit,
    };

    /// <summary>The record that takes its place when it is erased.</summary>
    internal SpaceRecord Delete() => new(Id, Name, SpacePhase.Deleted, 0, [])
    {
        Cluster = Cluster,
        Replaces = Replaces,
        UsersOf = UsersOf,
        FormerClusters = FormerClusters,
        ChangedBy = ChangedBy,
    };
}
