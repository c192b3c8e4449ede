using RecoverKV.Simulation.Properties;

namespace RecoverKV.Simulation.Cluster;

// R8: nodes that respond, but delay writes.
internal sealed partial class Nemesis
{
    private TimeSpan _slowUntil;

    private enum Slowness
    {
        Distance,
        Pauses,
        Loss,
        Disk,
    }

    private void SlowDown(SimulatedNode node)
    {
        var (scenario, now) = (_cluster.Scenario, _cluster.Scheduler.Now);
        var isOnlyFault = scenario is { Faults: Faults.SlowNode, IsQuiet: true, Nodes: > 1 }
            && _slowUntil == TimeSpan.Zero;
        if (isOnlyFault && _cluster.ActiveView.InSync.Length < scenario.Nodes) return;

        // Mostly one at a time, because no set is fast where many are slow.
        if (now < _slowUntil && (_cluster.OnlyFault is not null || _random.Chance(0.9))) return;
        var kind = _random.Pick(Enum.GetValues<Slowness>());
        Count(Faults.SlowNode, "slow", node.Id.Name, $"{kind}");
        var time = (isOnlyFault ? SlowMembersLeave.Windows + 2 : _random.Between(4, 30)) * scenario.Options.Window;
        _slowUntil = now + time;

        // Well above the tolerated delay, with the ordinary delays of the network and the disks.
        var delay = scenario.Options.ToleratedDelay + scenario.MaxDelay + scenario.MaxDiskDelay;
        if (kind == Slowness.Distance) _cluster.Network.Degrade(node.Index, delay, loss: 0);
        else if (kind == Slowness.Loss) _cluster.Network.Degrade(node.Index, TimeSpan.Zero, _random.Between(0.1, 0.5));
        else Stall(node, 4 * (delay + scenario.Options.HeartbeatInterval), _slowUntil, kind == Slowness.Disk);
        if (isOnlyFault && kind is Slowness.Distance or Slowness.Pauses) _cluster.OnlyFault = (node, now);
        Later(time.TotalMilliseconds, time.TotalMilliseconds, () =>
        {
            _cluster.OnlyFault = null;
            _cluster.Network.Degrade(node.Index, TimeSpan.Zero, loss: 0);
        });
    }

    // The process or its disk works a fifth of the time.
    private void Stall(SimulatedNode node, TimeSpan pause, TimeSpan until, bool ofDisk)
    {
        if (_stopped || _cluster.Scheduler.Now >= until) return;
        if (ofDisk) node.Disk.Stall(pause);
        else node.Pause(pause);
        _cluster.Scheduler.After(1.25 * pause, () => Stall(node, pause, until, ofDisk));
    }
}
