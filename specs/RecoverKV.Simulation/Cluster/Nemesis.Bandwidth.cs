namespace RecoverKV.Simulation.Cluster;

// Links that carry only a few of this run's small messages per heartbeat.
internal sealed partial class Nemesis
{
    private void LimitBandwidth(Prng random)
    {
        if (_stopped) return;
        var (node, scenario) = (random.Pick(_cluster.Nodes), _cluster.Scenario);
        var (up, down) = (Rate(), Rate());
        _cluster.Trace.Add(_cluster.Scheduler.Now, "bandwidth", node.Id.Name, "", $"up {up}, down {down}");
        _cluster.Network.Queues.Limit(node.Index, up, down);
        _cluster.Scheduler.After(random.Exponential(2 * scenario.MeanBetweenFaults), () => LimitBandwidth(random));

        long Rate() => (long)(random.OneOf(0, 0, 2, 10, 50) * (200 + scenario.Padding)
            / scenario.Options.HeartbeatInterval.TotalSeconds);
    }
}
