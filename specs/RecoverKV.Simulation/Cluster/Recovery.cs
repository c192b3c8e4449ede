using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>Liveness: when faults have ended, within a bounded time every node is in-sync and answers reads, and every
/// client has its answers.</summary>
internal static class Recovery
{
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(20);

    public static void Await(SimulatedCluster cluster)
    {
        // A member may have lost its disk at the end: it takes a peer's state, and fetches what came since.
        var limit = cluster.Scheduler.Now + cluster.Scenario.Recovery
            + cluster.Scenario.FetchTime(cluster.Committed.Top)
            + cluster.Nodes.Max(n => n.Disk.Saved.MaxParts) * cluster.Scenario.PartTime;
        while (true)
        {
            var until = cluster.Scheduler.Now + Slice;
            while (cluster.Scheduler.Now < until) cluster.Scheduler.Step();
            var missing = Missing(cluster);
            if (missing is null) return;
            if (cluster.Scheduler.Now > limit) throw new ViolationException("Liveness", missing);
        }
    }

    private static string? Missing(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            if (node.Core is not { } core) return $"{node.Id} is down";
            var mode = core.Mode(node.Clock);
            if (mode != NodeMode.Alive) return $"{node.Id} is {mode} in {core.View}";
            if (core.Applied.Value < cluster.Committed.Top)
                return $"{node.Id} knows of commits up to {core.Applied} of {cluster.Committed.Top}";
        }

        if (cluster.Committed.State.Leases.Values.FirstOrDefault() is { } lease)
            return $"lease {lease.Id} does not end";
        return cluster.Clients.FirstOrDefault(c => !c.IsDone) is { } client ? $"{client.Name} waits" : null;
    }
}
