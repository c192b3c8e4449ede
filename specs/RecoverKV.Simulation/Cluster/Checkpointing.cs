using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Replica;
using RecoverKV.Actors.State;

namespace RecoverKV.Simulation.Cluster;

/// <summary>What a node's host does to make checkpoints: at random times, in small steps between inputs, on a disk that
/// takes its time and fails now and then. One for each run of the process.</summary>
internal sealed class Checkpointing(SimulatedCluster cluster, SimulatedNode node, Prng random)
{
    private readonly List<StatePart> _parts = [];
    private Checkpoint? _checkpoint;

    // The applied bytes of this process at the saved checkpoint, and at the one in progress.
    private (long Saved, long Begun) _bytes;
    private long _fileBytes = node.Disk.Saved.Bytes;

    /// <summary>Begins one some time from now.</summary>
    public void Plan()
    {
        var mean = cluster.Scenario.MeanBetweenCheckpoints;
        if (cluster.Scenario.Links is { } links) Later(TimeSpan.FromMilliseconds(100), core => BeginIfDue(core, links));
        else if (mean > TimeSpan.Zero) Later(mean * (2 * random.Unit()), BeginAtRandom);
    }

    // By size, as a node does under load.
    private void BeginIfDue(ReplicaCore core, LinkPlan links)
    {
        var policy = new CheckpointPolicy(new CheckpointSettings(long.MaxValue, links.CheckpointBytes))
        {
            Saved = (0, _fileBytes),
        };
        core.RepairSource.Receivers.Sizes = (policy.BacklogLimit, _fileBytes, policy.SpareBytes);
        if (policy.OverdueShare(0, core.State.AppliedBytes - _bytes.Saved) >= 0 && !core.TakesState) Begin(core);
        else Plan();
    }

    private void BeginAtRandom(ReplicaCore core)
    {
        // Now and then a few entries are at the limit, so that peers are given up.
        var isTight = cluster.Scheduler.Now < cluster.Scenario.FaultsEnd && random.Chance(0.1);
        core.RepairSource.Receivers.Sizes = (isTight ? 1000 : long.MaxValue, 0, long.MaxValue);
        if (core.TakesState) Plan();
        else Begin(core);
    }

    private void Begin(ReplicaCore core)
    {
        _parts.Clear();
        _bytes.Begun = core.State.AppliedBytes;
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
            node.Disk.Save(SavedCheckpoint.Of(_checkpoint, _parts));
            core.Checkpoints.Saved(_checkpoint);
            if (cluster.Scenario.Links is not null) (_bytes.Saved, _fileBytes) = (_bytes.Begun, node.Disk.Saved.Bytes);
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
