using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>A replica on a node's disk that the pool's catalogue neither runs nor erases.</summary>
/// <param name="Space">Its last record. If that is lost, it has no quota, no nodes and only a part of its id.</param>
/// <param name="IsRunning">Whether it still serves for its former pool.</param>
/// <param name="Bytes">The size of its files; null if that is unknown.</param>
internal sealed record OrphanReport(SpaceRecord Space, bool IsRunning, long? Bytes = null);

/// <summary>A space whose replicas keep their files, but do not run for this pool: they have outlived their
/// catalogue, or the space has been deleted or replaced.</summary>
/// <param name="Space">The latest record that any node has of it.</param>
/// <param name="Holders">The nodes that have reported a replica.</param>
/// <param name="IsRunning">Whether one of those runs.</param>
/// <param name="IsBeingReplaced">Whether a new space is about to take its place.</param>
internal sealed record Orphan(SpaceRecord Space, string[] Holders, bool IsRunning, bool IsBeingReplaced)
{
    private const string Absent = "it is not in this pool, or has no replica";

    /// <summary>Whether an adoption can neither lose a write nor interrupt a client.</summary>
    public bool IsComplete => !IsRunning && Space is { Phase: SpacePhase.Open, Nodes: [_, ..] }
        && !Space.Nodes.Except(Holders).Any();

    /// <summary>Null unless the space has been deleted, replaced or given up.</summary>
    public KeptStore? Kept { get; private init; }

    public NamedStore Store => new(
        Space,
        new StoreInfo(Space.Name, Space.StoreId, Kept?.State ?? StoreState.Orphaned, Holders)
        {
            Figures = Kept?.Figures,
            Since = Kept?.Since,
            KeptUntil = Kept?.Until,
        },
        this);

    private string[] Nodes => [.. Holders.Union(Space.Nodes).Order(StringComparer.Ordinal)];

    /// <summary>All stores with stopped replicas, the latest first.</summary>
    public static List<Orphan> Collect(PoolSurvey survey)
    {
        var catalogue = survey.Catalogue;
        var reports = survey.Nodes.Values
            .SelectMany(node => (node.Report?.Orphans ?? []).Select(report => (Node: node.Name, Report: report)))
            .ToLookup(replica => replica.Report.Space.Directory);
        var unreported = catalogue.ById.Values.Where(space => space.Kept?.Until > survey.Now
            && !reports.Contains(space.Directory) && !space.Kept.Space.Nodes.All(
                node => survey.Nodes.GetValueOrDefault(node)?.Report?.Version >= space.Version));
        return
        [
            .. from space in reports.Select(all => Latest(all.Select(one => one.Report.Space))).Concat(unreported)
               where space is { Kept: not null } || !catalogue.Decides(space)
               orderby space.Version descending
               let replicas = reports[space.Directory]
               select new Orphan(
                   space.Kept?.Space ?? space, [.. replicas.Select(replica => replica.Node)],
                   replicas.Any(replica => replica.Report.IsRunning), catalogue.IsBeingReplaced(space))
               {
                   Kept = space.Kept,
               },
        ];

        // A copy of the catalogue that was stored by 0.4.0 lacks what is kept.
        SpaceRecord Latest(IEnumerable<SpaceRecord> records) =>
            records.MaxBy(record => record.Version) is var reported && catalogue.FindByDirectory(reported!) is { } known
            && (known.Kept is not null || (known.Version, known.Phase) != (reported!.Version, reported.Phase))
                ? known
                : reported!;
    }

    public SpaceInfo Describe() => new()
    {
        Name = Space.Name,
        State = SpaceState.Unavailable,
        IsOrphaned = true,
        Cluster = Space.StoreId,
        Options = SpaceDescription.OptionsOf(Space, Math.Max(Space.Target.Length, Holders.Length)),
        Replicas =
        [
            .. Nodes.Select(node => new SpaceReplicaInfo
            {
                Node = node,
                Problem = Holders.Contains(node)
                    ? $"the catalogue does not list this replica; {Advice(Holders.Length, Nodes.Length)}"
                    : Absent,
            }),
        ],
    };

    public static string AdviceOn(SpaceInfo orphan) =>
        Advice(orphan.Replicas.Count(replica => replica.Problem != Absent), orphan.Replicas.Count);

    // An adoption needs a majority of the replicas.
    private static string Advice(int present, int all) => 2 * present > all ? "see `recoverkv pool adopt`"
        : $"only {present} of its {all} replicas are present; add its nodes, or see `recoverkv space rescue`";
}
