using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R8: in an otherwise healthy cluster, a node that stays far away or keeps pausing leaves the in-sync set,
/// also if it is the sequencer.</summary>
internal sealed class SlowMembersLeave(SimulatedCluster cluster) : Property(cluster)
{
    /// <summary>The time for a survey, a handover and the view change after it.</summary>
    public const int Windows = 24;

    protected override string Name => "Slow members do not stay in-sync";

    public override void AfterStep(SimulatedNode node, ReplicaCore core)
    {
        if (Cluster.OnlyFault is not var (slow, since) || !core.IsSequencer) return;
        if (Cluster.Scheduler.Now - since < Windows * Cluster.Scenario.Options.Window) return;
        Hold(!Cluster.ActiveView.IsInSync(slow.Member), $"{slow.Id} is slow since {since} in {Cluster.ActiveView}");
    }
}
