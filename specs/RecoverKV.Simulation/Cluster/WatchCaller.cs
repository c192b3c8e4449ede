using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>Whom a node tells of watches: a connection, as the node knows it.</summary>
internal abstract class WatchCaller(SimulatedCluster cluster, Prng random) : ICaller
{
    public Share Share { get; } = SimulatedClient.NewShare();

    public bool TakesMore => !random.Chance(cluster.Scenario.Coordination.Deaf);

    /// <summary>The node knows that it is broken.</summary>
    public bool IsGone { get; private set; }

    /// <summary>The watches whose end the node was told.</summary>
    public HashSet<long> Cancelled { get; } = [];

    /// <summary>The node tells of a watch.</summary>
    public abstract void Tell(WatchAnswer answer);

    /// <summary>It is broken, which the node hears sooner or later.</summary>
    protected void EndAt(SimulatedNode node) =>
        cluster.Scheduler.After(random.Milliseconds(0, 1000), () => node.Input(core =>
        {
            core.EndWatches(this);
            IsGone = true;
        }));
}
