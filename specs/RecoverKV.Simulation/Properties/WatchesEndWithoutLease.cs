using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R14: a replica that runs, and has not served for a while, sends away who watches there: others may know
/// more.</summary>
internal sealed class WatchesEndWithoutLease(SimulatedCluster cluster) : Property(cluster)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    // A slow cluster has a longer one.
    private TimeSpan _patience = 2 * cluster.Scenario.Options.Lease;
    private readonly Dictionary<SimulatedNode, (TimeSpan Alive, TimeSpan Seen)> _nodes = [];

    protected override string Name => "Who watches is not left behind";

    public override void AfterStep(SimulatedNode node, ReplicaCore core)
    {
        if (core.WatchCount == 0) return;
        var (now, last) = (node.Clock, _nodes.GetValueOrDefault(node));
        // One that stood still goes on with what has come meanwhile.
        var alive = now - last.Seen > Pause || now < last.Seen || core.Serves(now) ? now : last.Alive;
        _nodes[node] = (alive, now);
        _patience = Times.Max(_patience, core.Patience);
        Hold(now - alive < _patience,
            $"{node.Id} has had no lease for {now - alive}, and {core.WatchCount} watch there");
    }
}
