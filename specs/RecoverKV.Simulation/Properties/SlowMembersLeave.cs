using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R8: in an otherwise healthy cluster, a node that stays far away or keeps pausing leaves the in-sync set,
/// also if it is the sequencer.</summary>
internal sealed class SlowMembersLeave(SimulatedCluster cluster) : Property(cluster)
{
    /// <summary>The time for a survey, a handover and the view change after it.</summary>
    public const int Windows = 24;

    private TimeSpan _restartedAt;

    protected override string Name => "Slow members do not stay in-sync";

    // A state transfer ends with a restart, and a restarted member is given another chance.
    public override void OnReplayed(SimulatedNode node, ReplicaCore core) => _restartedAt = Cluster.Scheduler.Now;

    public override void AfterStep(SimulatedNode node, ReplicaCore core)
    {
        if (Cluster.OnlyFault is not var (slow, since) || !core.IsSequencer) return;
        if (Cluster.Scheduler.Now - Times.Max(since, _restartedAt) < Windows * Cluster.Scenario.Options.Window) return;
        Hold(!Cluster.ActiveView.IsInSync(slow.Member), $"{slow.Id} is slow since {since} in {Cluster.ActiveView}");
    }
}
