using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>Liveness: when faults have ended, within a bounded time every member and observer answers reads, every
/// membership change is complete, removed nodes know it, and every client has its answers. A member may be kept out of
/// the in-sync set for a long time, so only a share of the seeds waits for its return.</summary>
internal static class Recovery
{
    // For a strike to expire, and for the delays to be measured again.
    private const int ExclusionWindows = 75;

    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(20);

    public static void Await(SimulatedCluster cluster)
    {
        var limit = Deadline(cluster) + ExclusionWindows * cluster.Scenario.Options.Window;
        while (true)
        {
            cluster.RunUntil(cluster.Scheduler.Now + Slice);
            var missing = Missing(cluster);
            if (missing is null) return;
            if (cluster.Scheduler.Now > limit + LostTime(cluster)) throw new ViolationException("Liveness", missing);
        }
    }

    /// <summary>When the cluster must have recovered. A member may have to copy a peer's state, and to fetch the
    /// entries after it.</summary>
    public static TimeSpan Deadline(SimulatedCluster cluster) => cluster.Scheduler.Now + cluster.Scenario.Recovery
        + cluster.Scenario.FetchTime(cluster.Committed.Top) + TransferTime(cluster);

    /// <summary>The time for the state transfers that were lost to a crash at their end.</summary>
    public static TimeSpan LostTime(SimulatedCluster cluster) =>
        TransferTime(cluster) * cluster.Nodes.Max(n => n.LateLostTransfers);

    private static TimeSpan TransferTime(SimulatedCluster cluster) =>
        cluster.Nodes.Max(n => n.Disk.Saved.MaxParts) * cluster.Scenario.PartTime;

    private static string? Unfinished(SimulatedCluster cluster)
    {
        if (cluster.ActiveView is not { Roster: { } roster } view) return null;
        if (view.IsJoint) return $"{view} stays joint";
        foreach (var node in cluster.Nodes)
        {
            if (node.Core is not { } core) return $"{node.Id} is down";
            if (view.HasObserver(node.Id))
            {
                if (!core.Serves(node.Clock)) return $"the observer {node.Id} does not serve in {core.View}";
            }
            else if (roster.Find(node.Id) is { } listed)
            {
                if (view.HasMember(node.Id) ? listed.Replaces is not null : core.Space.Lacks == Lack.None)
                    return $"{node.Id} stays a learner, or does not replace {listed.Replaces}, in {view}";
            }
            // A node accepts no view below its promise, and none at all while it distrusts its disk.
            else if (core.View.HasMember(node.Id) && core.PromisedEpoch <= view.Epoch && !node.Disk.LostFacts)
            {
                return $"{node.Id} does not know that it was removed: it has {core.View}";
            }
        }

        return null;
    }

    private static string? Missing(SimulatedCluster cluster)
    {
        if (Unfinished(cluster) is { } change) return change;
        foreach (var node in cluster.Members)
        {
            if (node.Core is not { } core) return $"{node.Id} is down";
            var mode = core.Mode(node.Clock);
            var mayStayOut = cluster.Scenario.Seed % 5 != 0 && core.Exclusion != Exclusion.None;
            if (mode != NodeMode.Alive && !(mayStayOut && core.Serves(node.Clock)))
                return $"{node.Id} is {mode} in {core.View}";
            if (core.Applied.Value < cluster.Committed.Top)
                return $"{node.Id} knows of commits up to {core.Applied} of {cluster.Committed.Top}";
        }

        // The final comparisons cover the nodes that are not members too.
        if (cluster.Nodes.FirstOrDefault(node => node.Core is { IsPaused: true }) is { } applying)
            return $"{applying.Id} is in the middle of a request";
        if (cluster.Committed.State.Leases.Values.FirstOrDefault() is { } lease)
            return $"lease {lease.Id} does not end";
        return cluster.Clients.FirstOrDefault(c => !c.IsDone) is { } client ? $"{client.Name} waits" : null;
    }
}
