using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>A replica on a node's disk that the pool's catalogue does not list.</summary>
/// <param name="Space">Its last record. If that is lost, it has no quota, no nodes and only a part of its id.</param>
/// <param name="IsRunning">Whether it still serves for its former pool.</param>
internal sealed record OrphanReport(SpaceRecord Space, bool IsRunning);

/// <summary>A space whose replicas have outlived their catalogue. They are kept, and its name is taken.</summary>
/// <param name="Space">The latest record that any node has of it.</param>
/// <param name="Holders">The nodes that have reported a replica.</param>
/// <param name="IsRunning">Whether one of those runs.</param>
/// <param name="IsBeingReplaced">Whether a new space is about to take its place.</param>
internal sealed record Orphan(SpaceRecord Space, string[] Holders, bool IsRunning, bool IsBeingReplaced)
{
    /// <summary>Whether an adoption can neither lose a write nor interrupt a client.</summary>
    public bool IsComplete => !IsRunning && Space is { Phase: SpacePhase.Open, Nodes: [_, ..] }
        && !Space.Nodes.Except(Holders).Any();

    public static List<Orphan> Collect(Catalogue catalogue, IEnumerable<SurveyedNode> nodes) =>
    [
        .. from node in nodes
           from report in node.Report?.Orphans ?? []
           group (Node: node.Name, Report: report) by report.Space.Directory into replicas
           let space = catalogue.ById.Values.FirstOrDefault(known => known.Directory == replicas.Key)
               ?? replicas.Select(replica => replica.Report.Space).MaxBy(record => record.Version)!
           where !catalogue.Decides(space)
           orderby space.Version descending
           select new Orphan(
               space, [.. replicas.Select(replica => replica.Node)], replicas.Any(replica => replica.Report.IsRunning),
               catalogue.Spaces.Values.Any(other => other.Replaces == space.Id && other.Phase != SpacePhase.Open)),
    ];

    public SpaceInfo Describe() => new()
    {
        Name = Space.Name,
        State = SpaceState.Unavailable,
        IsOrphaned = true,
        Cluster = Space.Cluster,
        Options = new SpaceOptions
        {
            Replicas = Math.Max(Space.Target.Length, Holders.Length),
            QuotaBytes = Space.Quota,
            EtcdPort = Space.EtcdPort,
            RateLimit = Space.RateLimit,
            UserRateLimit = Space.UserRateLimit,
        },
        Replicas =
        [
            .. Holders.Union(Space.Nodes).Order(StringComparer.Ordinal).Select(node => new SpaceReplicaInfo
            {
                Node = node,
                Problem = Holders.Contains(node)
                    ? "the catalogue does not list this replica; see `recoverkv pool adopt`"
                    : "it is not in this pool, or has no replica",
            }),
        ],
    };
}
