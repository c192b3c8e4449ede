using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Describes the spaces and nodes of a survey for clients.</summary>
internal static class SpaceDescription
{
    public static SpaceInfo Describe(this PoolSurvey survey, SpaceRecord space)
    {
        var (reports, leader) = (survey.ReportsOf(space), survey.LeaderOf(space));
        var best = survey.BestReportOf(space);
        var replicas = space.Hosts.Order(StringComparer.Ordinal).Select(node => new SpaceReplicaInfo
        {
            Node = node,
            IsServing = reports.GetValueOrDefault(node)?.IsServing == true,
            IsSequencer = node == leader?.Node,
            IsLeaving = !space.Target.Contains(node),
            Problem = reports.TryGetValue(node, out var report)
                ? report.Problem
                : survey.Nodes.GetValueOrDefault(node)?.Problem ?? "it has not started yet",
        }).ToList();
        var history = reports.Values.Where(report => report.IsServing).Select(report => report.History)
            .MinBy(figures => figures?.Revision);
        return new SpaceInfo
        {
            Name = space.Name,
            State = space.Phase != SpacePhase.Open ? SpaceState.Creating
                : leader is null ? SpaceState.Unavailable
                : space is not { Planned: null, Leaving: [] } || !survey.HasArrived(space) ? SpaceState.Moving
                : replicas.TrueForAll(replica => replica.IsServing) ? SpaceState.Ready
                : SpaceState.Degraded,
            Cluster = best.Cluster == Guid.Empty ? space.Cluster : best.Cluster,
            Options = OptionsOf(space, space.Target.Length),
            HasFigures = best.Epoch > 0,
            UsedBytes = best.UsedBytes,
            // A replica that has not measured its files reports 0.
            DiskBytes = reports.Values.Max(report => report.DiskBytes > 0 ? report.DiskBytes : (long?)null),
            DiskReservedBytes = survey.CostOf(space).Disk,
            ReadLatency = reports.Values.Max(report => report.ReadLatency),
            WriteLatency = reports.Values.Max(report => report.WriteLatency),
            IsArchiveBehind = leader?.Report.IsArchiveBehind == true,
            IsFull = leader?.Report.IsFull == true,
            Keys = best.Keys,
            Revision = best.Revision,
            OldestRevision = history?.Revision,
            OldestTime = history?.Time,
            IsAuthEnabled = best.IsAuthEnabled,
            Replicas = replicas,
        };
    }

    public static SpaceInfo Describe(this PoolSurvey survey, string name) =>
        survey.DescribeAll().Find(space => space.Name == name) ?? survey.Describe(survey.Catalogue.RequireSpace(name));

    public static SpaceOptions OptionsOf(SpaceRecord space, int replicas) => new()
    {
        Replicas = replicas,
        QuotaBytes = space.Quota,
        EtcdPort = space.EtcdPort,
        RateLimit = space.RateLimit,
        UserRateLimit = space.UserRateLimit,
    };

    /// <summary>The deleted and replaced stores whose records have certain ids.</summary>
    public static List<StoreInfo> DescribeKept(this PoolSurvey survey, Func<Guid, bool> isWanted) =>
        [.. survey.Kept.Where(kept => isWanted(kept.Space.Id)).Select(kept => kept.Store.Info)];

    public static List<PoolNodeInfo> DescribeNodes(this PoolSurvey survey)
    {
        var costs = survey.Catalogue.Spaces.Values
            .SelectMany(space => space.Hosts.Select(node => (node, Cost: survey.CostOf(space))))
            .ToLookup(replica => replica.node, replica => replica.Cost);
        return
        [
            .. survey.Nodes.Values.OrderBy(node => node.Name, StringComparer.Ordinal).Select(node => new PoolNodeInfo
            {
                Name = node.Name,
                Address = node.Record.Address,
                Zone = node.Record.Zone,
                CapacityBytes = node.Report?.Capacity ?? 0,
                ReservedBytes = costs[node.Name].Sum(cost => cost.Memory),
                DiskCapacityBytes = node.Report?.DiskCapacity,
                DiskReservedBytes = costs[node.Name].Sum(cost => cost.Disk),
                Replicas = costs[node.Name].Count(),
                Sequencers = survey.SequencersOn(node.Name),
                IsDrained = node.Record.IsCleared,
                Problem = node.Problem,
            }),
        ];
    }
}
