using RecoverKV.Actors.Protocol;

namespace RecoverKV.Simulation.Cluster;

/// <summary>The past does not lengthen a fail-over: the sequencer dies just after the faults have ended, and the others
/// serve within a bound that depends only on the settings. The time in which they catch up does not count.</summary>
/// <param name="cluster">A cluster whose faults have just ended.</param>
/// <param name="random">The source of its choices.</param>
/// <param name="isMajority">Whether these nodes suffice for an election.</param>
internal sealed class FailOver(SimulatedCluster cluster, Prng random, Func<SimulatedNode[], bool> isMajority)
{
    /// <summary>The bound of docs/guarantees.md, as a multiple of the longest timeout.</summary>
    private const int Timeouts = 8;

    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(20);

    private readonly ProtocolOptions _options = cluster.Scenario.Options;

    // These three are equal by default.
    private TimeSpan Timeout => Times.Max(
        _options.Lease * (cluster.Scenario.UnequalLeases ? 2 : 1),
        Times.Max(_options.CampaignTimeout, _options.SilenceLimit));

    public void Run()
    {
        if (cluster.Scenario.Faults.HasFlag(Faults.Pause) && random.Chance(0.3)) PauseMajority();
        cluster.RunFor(_options.Lease * random.OneOf(0, random.Unit(), 3 * random.Unit()));
        var victim = cluster.Find(cluster.ActiveView.Sequencer) ?? random.Pick(cluster.Nodes);
        SimulatedNode[] others = [.. cluster.Nodes.Where(node => node != victim)];
        cluster.Trace.Add(cluster.Scheduler.Now, "fail-over", victim.Id.Name);
        victim.Crash();
        if (cluster.Scenario.Faults.HasFlag(Faults.DiskStall) && random.Chance(0.3))
            Array.ForEach(others, node => node.Disk.Stall(8 * _options.Lease));
        // Late copies of its heartbeats would be a fault that goes on.
        foreach (var other in others) cluster.Network.Cut(victim.Index, other.Index);
        if (random.Chance(0.5)) Array.ForEach(others, node => node.Disconnect(victim));
        var hasServed = Serves(others);
        cluster.Network.MendAll();
        victim.Start();
        if (!hasServed) Serves(cluster.Nodes);
    }

    private void PauseMajority()
    {
        var followers = cluster.Nodes.Where(node => node.Id != cluster.ActiveView.Sequencer).ToList();
        for (var pauses = random.Between(2, 3); pauses > 0; pauses--)
        {
            cluster.RunFor(_options.Lease * random.Unit());
            followers.ForEach(node => node.Pause(8 * _options.Lease));
            cluster.RunFor(8 * _options.Lease);
        }
    }

    // False if the nodes are not a majority.
    private bool Serves(SimulatedNode[] nodes)
    {
        var (probe, limit) = (new ProgressProbe(cluster, random.Fork()), Recovery.Deadline(cluster));
        var (waited, progress, catchesUpUntil) = (TimeSpan.Zero, Progress(nodes), TimeSpan.Zero);
        while (probe.Successes == 0)
        {
            if (!isMajority(nodes)) return false;
            probe.Try(nodes);
            cluster.RunFor(Slice);
            var now = cluster.Scheduler.Now;
            if (progress != Progress(nodes))
                (progress, catchesUpUntil) = (Progress(nodes), now + cluster.Scenario.PartTime);
            // A restart or a stalled disk may outlast the other faults.
            if (nodes.Any(node => !node.IsUp || node.Disk.Backlog > _options.Lease / 2)) waited = TimeSpan.Zero;
            else if (now >= catchesUpUntil && !nodes.Any(node => node.Core!.TakesState)) waited += Slice;
            if (waited > Timeouts * Timeout || now > limit + Recovery.LostTime(cluster))
                throw new ViolationException("Fail-over is bounded", $"no service after {waited}");
        }

        cluster.Statistics.LongestFailOver = waited / Timeout;
        return true;
    }

    private long Progress(SimulatedNode[] nodes) =>
        cluster.Committed.Top + nodes.Sum(node => node.Core?.FetchedUids ?? 0);
}
