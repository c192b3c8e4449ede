using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>What a node says about itself.</summary>
/// <param name="Version">That of its catalogue.</param>
/// <param name="Zone">Its zone.</param>
/// <param name="Capacity">The memory that it has for key spaces.</param>
/// <param name="PortOffset">What it adds to the port of a space.</param>
/// <param name="Ports">The ports of its own APIs.</param>
/// <param name="Replicas">Its replicas.</param>
internal sealed record NodeReport(
    long Version, string Zone, long Capacity, int PortOffset, int[] Ports, ReplicaReport[] Replicas);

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

    public bool IsCandidate => TakesReplicas && Report is not null && !Record.IsDrained;
}

/// <summary>The state of a pool at one time. It may be wrong, which costs only time. Immutable.</summary>
internal sealed class PoolSurvey(Catalogue catalogue, IReadOnlyList<SurveyedNode> nodes)
{
    private readonly ILookup<Guid, (string Node, ReplicaReport Report)> _replicas = nodes
        .SelectMany(node => (node.Report?.Replicas ?? []).Select(report => (node.Name, Report: report)))
        .ToLookup(replica => replica.Report.Space);

    public Catalogue Catalogue => catalogue;

    public IReadOnlyDictionary<string, SurveyedNode> Nodes { get; } = nodes.ToDictionary(node => node.Name);

    /// <summary>The sequencer of a space; null if none has reported.</summary>
    public (string Node, ReplicaReport Report)? LeaderOf(SpaceRecord space) => _replicas[space.Id]
        .Where(replica => replica.Report.Leads).OrderBy(replica => replica.Report.Epoch).ToArray() is [.., var last]
            ? last
            : null;

    /// <summary>Whether the members of a space are the wished ones, and its sequencer knows that wish.</summary>
    public bool HasArrived(SpaceRecord space) => LeaderOf(space) is var (node, report)
        && Nodes[node].Report!.Version >= space.Version && report.Learners == 0
        && report.Members.ToHashSet().SetEquals(space.Nodes);

    public bool Responds(string node) => Nodes.GetValueOrDefault(node)?.Report is not null;

    public SpaceInfo Describe(SpaceRecord space)
    {
        var (reports, leader) = (_replicas[space.Id].ToDictionary(), LeaderOf(space));
        var best = leader?.Report ?? reports.Values.MaxBy(report => report.Revision) ?? new ReplicaReport(space.Id);
        var replicas = space.Hosts.Order(StringComparer.Ordinal).Select(node => new SpaceReplicaInfo
        {
            Node = node,
            IsServing = reports.GetValueOrDefault(node)?.IsServing == true,
            IsSequencer = node == leader?.Node,
            IsLeaving = !space.Target.Contains(node),
            Problem = reports.TryGetValue(node, out var report)
                ? report.Problem
                : Nodes.GetValueOrDefault(node)?.Problem ?? "it has not started yet",
        }).ToList();
        return new SpaceInfo
        {
            Name = space.Name,
            State = space.Phase != SpacePhase.Open ? SpaceState.Creating
                : leader is null ? SpaceState.Unavailable
                : space is not { Planned: null, Leaving: [] } || !HasArrived(space) ? SpaceState.Moving
                : replicas.TrueForAll(replica => replica.IsServing) ? SpaceState.Ready
                : SpaceState.Degraded,
            Cluster = best.Cluster,
            Options = new SpaceOptions
            {
                Replicas = space.Target.Length,
                QuotaBytes = space.Quota,
                EtcdPort = space.EtcdPort,
                RateLimit = space.RateLimit,
                UserRateLimit = space.UserRateLimit,
            },
            UsedBytes = best.UsedBytes,
            Keys = best.Keys,
            Revision = best.Revision,
            IsAuthEnabled = best.IsAuthEnabled,
            Replicas = replicas,
        };
    }

    public List<PoolNodeInfo> DescribeNodes()
    {
        var costs = catalogue.Spaces.Values.SelectMany(space => space.Hosts.Select(node => (node, space.Cost)))
            .ToLookup(replica => replica.node, replica => replica.Cost);
        return
        [
            .. nodes.OrderBy(node => node.Name, StringComparer.Ordinal).Select(node => new PoolNodeInfo
            {
                Name = node.Name,
                Address = node.Record.Address,
                Zone = node.Record.Zone,
                CapacityBytes = node.Report?.Capacity ?? 0,
                ReservedBytes = costs[node.Name].Sum(),
                Replicas = costs[node.Name].Count(),
                Sequencers = SequencersOn(node.Name),
                IsDrained = node.Record.IsDrained,
                Problem = node.Problem,
            }),
        ];
    }

    public int SequencersOn(string node) => Nodes[node].Report?.Replicas.Count(replica => replica.Leads) ?? 0;
}
