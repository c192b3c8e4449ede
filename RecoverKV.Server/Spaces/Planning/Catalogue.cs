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

    /// <summary>Whether it is drained until it has left the pool.</summary>
    public bool IsVacated { get; init; }

    internal bool IsCleared => IsDrained || IsVacated;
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

    /// <summary>The spaces that are being created.</summary>
    public List<SpaceRecord> Unfinished => field ??= [.. Spaces.Values.Where(space => space.Phase != SpacePhase.Open)];

    /// <summary>The deleted spaces whose files are not kept.</summary>
    public List<SpaceRecord> Erased =>
        field ??= [.. ById.Values.Where(space => space is { Phase: SpacePhase.Deleted, Kept: null })];

    private ILookup<string, SpaceRecord> ByDirectory => field ??= ById.Values.ToLookup(space => space.Directory);

    /// <summary>The pause between two surveys of a pool without work. A survey's cost grows with the spaces.</summary>
    public TimeSpan SurveyInterval => TimeSpan.FromMilliseconds(3 * Math.Clamp(Spaces.Count, 1000, 3000));

    /// <summary>The record of a replica's directory, whose name has only a part of the id.</summary>
    public SpaceRecord? FindByDirectory(SpaceRecord found) => ByDirectory[found.Directory].FirstOrDefault();

    public SpaceRecord? ChangedBy(Guid token) => ById.Values.FirstOrDefault(space => space.ChangedBy == token);

    /// <summary>False for a record from before a repair: a node that was down may know a later one.</summary>
    public bool IsCertain(SpaceRecord space) => Version - space.Version < RepairGap;

    /// <summary>Whether a name leads to this space.</summary>
    public bool IsCurrent(SpaceRecord space) => Spaces.GetValueOrDefault(space.Name)?.Id == space.Id;

    /// <summary>Whether the replicas of a space are to run or to be erased, and not to be left as they are.</summary>
    public bool Decides(SpaceRecord space) =>
        IsCurrent(space) || ById.GetValueOrDefault(space.Id) is { Phase: SpacePhase.Deleted, Kept: null };

    /// <summary>Whether an unfinished space is about to take the place or the data of this one.</summary>
    public bool IsBeingReplaced(SpaceRecord space) =>
        Unfinished.Exists(other => other.Replaces == space.Id || other.Source == space.Id);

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
        var (spaces, byId, nodes) = (Spaces.ToBuilder(), ById.ToBuilder(), Nodes.ToBuilder());
        var movesName = false;
        foreach (var record in delta.Records.OrderBy(record => record.Version))
        {
            if (record is NodeRecord node && !(nodes.GetValueOrDefault(node.Name)?.Version > node.Version))
                nodes[node.Name] = node;
            if (record is not SpaceRecord space || byId.GetValueOrDefault(space.Id)?.Version > space.Version) continue;
            movesName |= space.Phase == SpacePhase.Deleted
                || spaces.GetValueOrDefault(space.Name, space).Id != space.Id;
            spaces[space.Name] = byId[space.Id] = space;
        }

        // A replacement takes the name, and gives it back if it is deleted before it opens.
        if (movesName)
        {
            spaces.Clear();
            foreach (var space in byId.Values.Where(space => space.Phase != SpacePhase.Deleted).OrderBy(s => s.Version))
                spaces[space.Name] = space;
        }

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
