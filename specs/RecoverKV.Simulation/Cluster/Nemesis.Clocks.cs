namespace RecoverKV.Simulation.Cluster;

// R5: without read leases, no read depends on a clock.
internal sealed partial class Nemesis
{
    private void DisturbClock()
    {
        var node = Target();
        var time = _random.Milliseconds(10, 6 * _cluster.Scenario.Options.Lease.TotalMilliseconds);
        var kind = _random.OneOf("jumps", "stops", "stops alone", "suspended");
        _cluster.Trace.Add(_cluster.Scheduler.Now, "clock", node.Id.Name, "", $"{kind} {time}");
        if (kind == "jumps")
        {
            node.JumpClock(time * _random.OneOf(1, 1, 100));
            return;
        }

        node.StopClock();
        Later(time.TotalMilliseconds, time.TotalMilliseconds, node.ResumeClock);
        if (kind == "stops") return;
        if (kind == "suspended") node.Pause(time);
        var links = _cluster.Nodes.Where(n => n != node).SelectMany(n => new[] { (node, n), (n, node) }).ToList();
        CutOff(Faults.Partition, links);
        Later(time.TotalMilliseconds, 1.2 * time.TotalMilliseconds, () => Mend(links));
    }
}
