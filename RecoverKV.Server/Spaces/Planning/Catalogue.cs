using System.Collections.Immutable;
using System.Text.Json.Serialization;
using RecoverKV.Actors.Configuration;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>An entry of the catalogue. Its JSON is a stored format.</summary>
[JsonDerivedType(typeof(SpaceRecord), "space")]
[JsonDerivedType(typeof(NodeRecord), "node")]
internal abstract record CatalogueRecord
{
    /// <summary>The version of the catalogue that last changed it.</summary>
    public long Version { get; init; }
}

/// <summary>The numbers are part of the stored format.</summary>
internal enum SpacePhase
{
    /// <summary>Its nodes form an empty cluster. In no other phase may they do that.</summary>
    Founding = 0,

    /// <summary>Its first node gets a backup, and the others join.</summary>
    Restoring = 1,
    Open = 2,

    /// <summary>The record stays, so that a node that was away deletes its replica.</summary>
    Deleted = 3,
}

/// <summary>What is wished for a key space. Its own view decides who its members are.</summary>
/// <param name="Id">Tells it from earlier spaces of the same name.</param>
/// <param name="Name">Its name.</param>
/// <param name="Phase">Its phase.</param>
/// <param name="Quota">Its memory quota.</param>
/// <param name="Nodes">The nodes that should be its members.</param>
internal sealed record SpaceRecord(Guid Id, string Name, SpacePhase Phase, long Quota, string[] Nodes) : CatalogueRecord
{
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

    /// <summary>The memory that it uses, while that exceeds a lowered quota; otherwise 0.</summary>
    public long Overuse { get; init; }

    public int EtcdPort { get; init; }

    public int RateLimit { get; init; }

    public int UserRateLimit { get; init; }

    /// <summary>The token of the last command that changed it.</summary>
    public Guid ChangedBy { get; init; }

    /// <summary>Its nodes once all moves are done.</summary>
    internal string[] Target => Planned ?? Nodes;

    /// <summary>The nodes that have a replica, or will.</summary>
    internal IEnumerable<string> Hosts => Nodes.Union(Leaving).Union(Target);

    /// <summary>The name of a replica's data directory.</summary>
    internal string Directory => $"{Name}.{Id.ToString("N")[..12]}";

    /// <summary>What a replica reserves of its node's memory.</summary>
    internal long Cost => Math.Max(Quota, Overuse) + Overhead;

    /// <summary>The record that reserves at least so much, in whole MiB so that it changes seldom.</summary>
    internal SpaceRecord Using(long bytes) => this with { Overuse = bytes > Quota ? ((bytes >> 20) + 1) << 20 : 0 };

    /// <summary>The record that takes its place when it is deleted.</summary>
    internal SpaceRecord Delete() => new(Id, Name, SpacePhase.Deleted, 0, []) { Cluster = Cluster };
}

/// <summary>What a node is for the default space. The numbers are part of the stored format.</summary>
internal enum NodeRole
{
    /// <summary>The record is of 0.3.0.</summary>
    Unknown = 0,

    /// <summary>A member, or a learner that will be one.</summary>
    Member = 1,
    Spare = 2,

    /// <summary>An observer, or a node that has been removed. Its replicas move to other nodes.</summary>
    Outside = 3,
}

/// <summary>A node that has been in the pool. Replicas find each other by these while the pool is down.</summary>
internal sealed record NodeRecord(string Name, string Address, string Zone, bool IsDrained = false) : CatalogueRecord
{
    public NodeRole Role { get; init; }
}

/// <summary>The records of a catalogue that have changed after one version.</summary>
internal sealed record CatalogueDelta(Guid Pool, long Since, long Version, CatalogueRecord[] Records)
{
    /// <summary>In a node's copy: the default space whose controller it obeys. Empty in a copy of 0.3.0.</summary>
    public Guid Cluster { get; init; }
}

/// <summary>The key spaces and nodes of a pool. The default space orders its changes, and every node keeps a copy.
/// Records are never removed, so two copies merge by taking the later version of each. Immutable.</summary>
internal sealed class Catalogue
{
    /// <summary>What is added to the version when the nodes' copies replace the keys in the default space.</summary>
    public const long RepairGap = 1_000_000;

    public static Catalogue Empty { get; } = new();

    /// <summary>The id of the cluster in which it was begun. It outlasts a restore in place.</summary>
    public Guid Pool { get; private init; }

    public long Version { get; private init; }

    /// <summary>The spaces that are neither deleted nor being replaced, by name.</summary>
    public ImmutableSortedDictionary<string, SpaceRecord> Spaces { get; private init; } =
        ImmutableSortedDictionary.Create<string, SpaceRecord>(StringComparer.Ordinal);

    /// <summary>All spaces that there have been.</summary>
    public ImmutableDictionary<Guid, SpaceRecord> ById { get; private init; } = [];

    public ImmutableSortedDictionary<string, NodeRecord> Nodes { get; private init; } =
        ImmutableSortedDictionary.Create<string, NodeRecord>(StringComparer.Ordinal);

    /// <summary>The nodes with their parsed addresses, which every message between replicas needs.</summary>
    public ImmutableDictionary<string, Member?> Addresses { get; private init; } = [];

    /// <summary>The members of the default space; in a catalogue of 0.3.0, all nodes.</summary>
    public List<NodeRecord> Members => Nodes.Values.Where(node => node.Role == NodeRole.Member).ToList()
        is [_, ..] members ? members : [.. Nodes.Values];

    private ILookup<string, SpaceRecord> ByDirectory => field ??= ById.Values.ToLookup(space => space.Directory);

    /// <summary>The record of a replica's directory, whose name has only a part of the id.</summary>
    public SpaceRecord? FindByDirectory(SpaceRecord found) => ByDirectory[found.Directory].FirstOrDefault();

    /// <summary>False for a record from before a repair: a node that was down may know a later one.</summary>
    public bool IsCertain(SpaceRecord space) => Version - space.Version < RepairGap;

    /// <summary>Whether a name leads to this space.</summary>
    public bool IsCurrent(SpaceRecord space) => Spaces.GetValueOrDefault(space.Name)?.Id == space.Id;

    /// <summary>Whether the replicas of a space are to run or to be deleted. Otherwise they are orphaned.</summary>
    public bool Decides(SpaceRecord space) =>
        IsCurrent(space) || ById.GetValueOrDefault(space.Id)?.Phase == SpacePhase.Deleted;

    /// <summary>Whether something holds for a majority of the <see cref="Members"/>.</summary>
    public bool HasMajority(Func<NodeRecord, bool> holds) => Members is var all && 2 * all.Count(holds) > all.Count;

    public CatalogueDelta After(long version) => new(
        Pool, version, Version,
        version >= Version
            ? []
            : [.. ById.Values.Concat<CatalogueRecord>(Nodes.Values).Where(record => record.Version > version)]);

    /// <summary>The change that makes the next version.</summary>
    public CatalogueDelta Next(Guid cluster, IEnumerable<CatalogueRecord> records) => new(
        Version == 0 ? cluster : Pool, Version, Version + 1,
        [.. records.Select(record => record with { Version = Version + 1 })]);

    /// <summary>Returns this catalogue if the delta has nothing new, leaves a gap, or is of another pool.</summary>
    public Catalogue With(CatalogueDelta delta)
    {
        if (delta.Since > Version || delta.Version <= Version || Version > 0 && delta.Pool != Pool) return this;
        var (spaces, byId, nodes) = (Empty.Spaces.ToBuilder(), ById.ToBuilder(), Nodes.ToBuilder());
        foreach (var record in delta.Records.OrderBy(record => record.Version))
        {
            if (record is NodeRecord node && !(nodes.GetValueOrDefault(node.Name)?.Version > node.Version))
                nodes[node.Name] = node;
            if (record is SpaceRecord space && !(byId.GetValueOrDefault(space.Id)?.Version > space.Version))
                byId[space.Id] = space;
        }

        // A replacement takes the name, and gives it back if it is deleted before it opens.
        foreach (var space in byId.Values.Where(space => space.Phase != SpacePhase.Deleted).OrderBy(s => s.Version))
            spaces[space.Name] = space;
        return new Catalogue
        {
            Pool = delta.Pool,
            Version = delta.Version,
            Spaces = spaces.ToImmutable(),
            ById = byId.ToImmutable(),
            Nodes = nodes.ToImmutable(),
            Addresses = nodes.Values.ToImmutableDictionary(n => n.Name, n => Member.Parse($"{n.Name}@{n.Address}")),
        };
    }
}
