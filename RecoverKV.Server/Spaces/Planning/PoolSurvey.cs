using RecoverKV.Actors.Configuration;
using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>What a node has left, in bytes.</summary>
/// <param name="Memory">For keys and values.</param>
/// <param name="Disk">Including kept data.</param>
/// <param name="Surplus">What it can write before kept data gives way; negative if it is short.</param>
/// <param name="Volume">What temporary files can take of the volume.</param>
internal sealed record Headroom(long Memory, long Disk, long Surplus = 0, long Volume = long.MaxValue);

/// <summary>What a node says about itself.</summary>
/// <param name="Version">That of its catalogue.</param>
/// <param name="Zone">Its zone.</param>
/// <param name="Capacity">The memory that it has for key spaces.</param>
/// <param name="PortOffset">What it adds to the port of a space.</param>
/// <param name="Ports">The ports of its own APIs.</param>
/// <param name="Replicas">Its replicas.</param>
internal sealed record NodeReport(
    long Version, string Zone, long Capacity, int PortOffset, int[] Ports, ReplicaReport[] Replicas)
{
    /// <summary>Its replica of the default space.</summary>
    public ReplicaReport? Default { get; init; }

    /// <summary>The disk space that it has for key spaces; null if that is not known.</summary>
    public long? DiskCapacity { get; init; }

    /// <summary>What is really left for new data, whatever is reserved. Kept replicas count as free.</summary>
    public Headroom Free { get; init => field = value ?? new(0, 0); } = new(0, 0);

    /// <summary>The most replicas that it takes; null for no limit.</summary>
    public int? MaxReplicas { get; init; }

    public OrphanReport[] Orphans { get; init => field = value ?? []; } = [];

    /// <summary>The erased spaces whose directories it still has; null if there are none.</summary>
    public Guid[]? Unerased { get; init; }

    /// <summary>Whether it still follows the catalogue of another pool.</summary>
    public bool IsForeign { get; init; }
}

/// <summary>A node as the controller has found it.</summary>
/// <param name="Record">What the catalogue should say about it.</param>
/// <param name="TakesReplicas">Whether it is a member of the default space or a spare.</param>
/// <param name="Report">Null if it has not responded.</param>
/// <param name="Problem">Why not.</param>
/// <param name="DownFor">For how long it has not.</param>
internal sealed record SurveyedNode(
    NodeRecord Record, bool TakesReplicas, NodeReport? Report, string? Problem = null, TimeSpan DownFor = default)
{
    public string Name => Record.Name;

    public bool IsCandidate => TakesReplicas && Report is not null && !Record.IsCleared;
}

/// <summary>The state of a pool at one time. It may be wrong, which costs only time. Immutable.</summary>
internal sealed class PoolSurvey(Catalogue catalogue, IReadOnlyList<SurveyedNode> nodes)
{
    private ILookup<Guid, (string Node, ReplicaReport Report)> Replicas => field ??= nodes
        .SelectMany(node => (node.Report?.Replicas ?? []).Append(node.Report?.Default).OfType<ReplicaReport>()
            .Select(report => (node.Name, Report: report)))
        .ToLookup(replica => replica.Report.Space);

    public Catalogue Catalogue => catalogue;

    public IReadOnlyDictionary<string, SurveyedNode> Nodes { get; } = nodes.ToDictionary(node => node.Name);

    public DateTimeOffset Now { get; init; }

    /// <inheritdoc cref="PoolSettings.KeepDeleted"/>
    public TimeSpan? KeepFor { get; init; }

    /// <summary>Until when a store is kept that is deleted now; null if it is not.</summary>
    public DateTimeOffset? KeptUntil => Now + KeepFor;

    /// <inheritdoc cref="Orphan.Collect"/>
    public List<Orphan> Stopped => field ??= Orphan.Collect(this);

    /// <summary>Those that nobody has deleted. Their names are taken.</summary>
    public IReadOnlyList<Orphan> Orphans => field ??= Stopped.FindAll(orphan => orphan.Kept?.Until is null);

    /// <summary>The others, which an undo can bring back.</summary>
    public List<Orphan> Kept => Stopped.FindAll(orphan => orphan.Kept?.Until is not null);

    /// <summary>All spaces but the default one by name, an orphaned one after its namesake.</summary>
    public List<SpaceInfo> DescribeAll() =>
    [
        .. catalogue.Spaces.Values.Select(this.Describe)
            .Concat(Orphans.Where(orphan => !orphan.IsBeingReplaced).Select(orphan => orphan.Describe()))
            .OrderBy(space => space.Name, StringComparer.Ordinal),
    ];

    /// <summary>The sequencer of a space; null if none has reported.</summary>
    public (string Node, ReplicaReport Report)? LeaderOf(SpaceRecord space) => Replicas[space.Id]
        .Where(replica => replica.Report.Leads).OrderBy(replica => replica.Report.Epoch).ToArray() is [.., var last]
            ? last
            : null;

    /// <summary>The report of the replica that knows most; an empty one if there is none.</summary>
    public ReplicaReport BestReportOf(SpaceRecord space) => LeaderOf(space)?.Report
        ?? Replicas[space.Id].Select(replica => replica.Report).MaxBy(report => (report.Revision, report.Epoch))
        ?? new ReplicaReport(space.Id);

    /// <summary>Whether the members of a space are the wished ones, and its sequencer knows that wish.</summary>
    public bool HasArrived(SpaceRecord space) => LeaderOf(space) is var (node, report)
        && Nodes[node].Report!.Version >= space.Version && report.Learners == 0
        && report.Members.ToHashSet().SetEquals(space.Nodes);

    /// <summary>Whether a space is open, and has no sequencer.</summary>
    public bool LacksLeader(string? name) =>
        catalogue.Spaces.GetValueOrDefault(name ?? "") is { Phase: SpacePhase.Open } space && LeaderOf(space) is null;

    public bool HasData(SpaceRecord space, string node) =>
        Replicas[space.Id].Any(replica => replica.Node == node && replica.Report.Epoch > 0);

    /// <summary>The size of a replica's files, running or not; null if its node has not reported it.</summary>
    public long? DiskBytesOf(SpaceRecord space, string node) =>
        Nodes.GetValueOrDefault(node)?.Report?.Orphans
            .FirstOrDefault(one => one.Space.Name == space.Name && one.Space.Directory == space.Directory)?.Bytes
        ?? ReportsOf(space).GetValueOrDefault(node)?.DiskBytes;

    public bool Responds(string node) => Nodes.GetValueOrDefault(node)?.Report is not null;

    /// <summary>The reports about a space, by node.</summary>
    public Dictionary<string, ReplicaReport> ReportsOf(SpaceRecord space) => Replicas[space.Id].ToDictionary();

    /// <summary>What each replica of a space reserves. That is never less than its use, which may exceed a lowered
    /// quota.</summary>
    public (long Memory, long Disk) CostOf(SpaceRecord space)
    {
        var (memory, disk) = (space.Cost - SpaceRecord.Overhead, 0L);
        foreach (var (_, report) in Replicas[space.Id])
            (memory, disk) = (Math.Max(memory, report.UsedBytes), Math.Max(disk, report.DiskBytes));
        return (memory + SpaceRecord.Overhead, Math.Max(disk, SpaceDisk.For(memory)));
    }

    public int SequencersOn(string node) => Nodes[node].Report?.Replicas.Count(replica => replica.Leads) ?? 0;
}
