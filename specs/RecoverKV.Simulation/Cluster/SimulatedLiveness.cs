using RecoverKV.Actors.Protocol;

namespace RecoverKV.Simulation.Cluster;

/// <summary>R18: what one node's shared links say. While faults last, they also report lateness at random.</summary>
internal sealed class SimulatedLiveness(SimulatedCluster cluster, SimulatedNode self) : INodeLiveness
{
    private TimeSpan Lease => cluster.Scenario.Options.Lease;

    public TimeSpan AliveFor(NodeId node) =>
        cluster.Find(node) is { IsUp: true } peer && (!peer.IsPaused || peer == cluster.Hung)
        && !cluster.Network.IsCut(self.Index, peer.Index) && !cluster.Network.IsCut(peer.Index, self.Index)
            ? Lease / 2
            : TimeSpan.Zero;

    public TimeSpan LatenessOf(NodeId node)
    {
        var (scenario, now) = (cluster.Scenario, cluster.Scheduler.Now);
        if (scenario.Faults == Faults.None || now >= scenario.FaultsEnd) return cluster.Lateness;
        var random = new Prng(scenario.Seed ^ ((ulong)(now / Lease / 3) << 32) ^ ((ulong)node.Name[^1] << 24));
        return random.Chance(0.15) ? Lease * random.Unit() : TimeSpan.Zero;
    }
}
