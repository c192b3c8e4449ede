using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;

namespace RecoverKV.Simulation.Cluster;

/// <summary>What a node's host does to make checkpoints: at random times, in small steps between inputs, on a disk that
/// takes its time and fails now and then. One for each run of the process.</summary>
internal sealed class Checkpointing(SimulatedCluster cluster, SimulatedNode node, Prng random)
{
    private readonly List<StatePart> _parts = [];
    private Checkpoint? _checkpoint;

    /// <summary>Begins one some time from now.</summary>
    public void Plan()
    {
        var mean = cluster.Scenario.MeanBetweenCheckpoints;
        if (mean > TimeSpan.Zero) Later(mean * (2 * random.Unit()), Begin);
    }

    private void Begin(ReplicaCore core)
    {
        // A journal of a few entries is at its limit here, so that many transfers slow the writers.
        core.RepairSource.Receivers.Sizes = (core.Applied - core.Checkpoints.SavedUid, 8, 0);
        // Seldom while a peer takes the one that there is; never once the faults have ended, as that must come to an
        // end.
        if (core.TakesState
            || core.RepairSource.IsCheckpointInUse(node.Clock)
                && (random.Chance(0.9) || cluster.Scheduler.Now > cluster.Scenario.FaultsEnd))
        {
            Plan();
            return;
        }

        _parts.Clear();
        _checkpoint = core.Checkpoints.Begin();
        if (_checkpoint is null) Plan();
        else Later(Pause, Step);
    }

    private void Step(ReplicaCore core)
    {
        if (random.Chance(0.01))
        {
            core.Checkpoints.Abandon();
            Plan();
            return;
        }

        // Parts are small here, so that writes come between them.
        if (_checkpoint!.State.Next(random.Between(1, 2), 1_000_000) is { } part) _parts.Add(part);
        else if (core.Checkpoints.MayFinish(_checkpoint))
        {
            node.Disk.Save(node.Disk.Saved.With(_checkpoint, _parts));
            core.Checkpoints.Saved(_checkpoint);
            cluster.Statistics.Checkpoints++;
            cluster.Trace.Add(
                cluster.Scheduler.Now, "saved", node.Id.Name, "",
                $"uid {_checkpoint.Base.Applied} fact {_checkpoint.Base.Fact} from {_checkpoint.Base.ReplayFrom}");
            Plan();
            return;
        }

        Later(Pause, Step);
    }

    private TimeSpan Pause => random.Between(TimeSpan.Zero, 2 * cluster.Scenario.MaxDiskDelay);

    // Nothing, if the process is gone by then.
    private void Later(TimeSpan time, Action<ReplicaCore> step)
    {
        var life = node.Life;
        cluster.Scheduler.After(time, () =>
        {
            if (life == node.Life) node.Input(step);
        });
    }
}
