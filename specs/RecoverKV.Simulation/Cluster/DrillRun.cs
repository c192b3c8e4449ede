using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>R1: one fault hits a new, calm cluster with the default timeouts. The bound of <see cref="FailOver"/> holds
/// after any faults, and so has room for several failed elections. These bounds have room for none.</summary>
internal sealed class DrillRun(SimulatedCluster cluster)
{
    // For ticks, and for the probe's next attempt.
    private static readonly TimeSpan Slack = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(5);

    private readonly ProtocolOptions _options = cluster.Scenario.Options;
    private readonly Prng _random = new(cluster.Scenario.Seed ^ 0xD211);

    private TimeSpan RoundTrip => 2 * cluster.Scenario.MaxDelay + cluster.Scenario.MaxDiskDelay;

    private SimulatedNode Sequencer => cluster.Find(cluster.ActiveView.Sequencer)!;

    private SimulatedNode[] Followers => [.. cluster.Nodes.Except([Sequencer])];

    /// <summary>The scenario for the drill that follows a run.</summary>
    public static Scenario After(Scenario run)
    {
        var random = new Prng(run.Seed ^ 0xCA13);
        var delay = TimeSpan.FromMilliseconds(random.OneOf(0.2, 2, 10, 20));
        var isIdle = IsIdle(run);
        return run with
        {
            Nodes = Math.Max(run.Nodes, 3),
            Clients = isIdle ? 0 : random.Between(0, 2),
            Think = TimeSpan.FromMilliseconds(100),
            Padding = 0,
            Faults = Faults.None,
            MinDelay = delay * random.OneOf(0.5, 1),
            MaxDelay = delay,
            Stragglers = 0,
            Loss = 0,
            Duplication = 0,
            LateCopies = TimeSpan.Zero,
            MaxDiskDelay = TimeSpan.FromMilliseconds(1),
            MaxMailboxDelay = TimeSpan.FromMilliseconds(0.1),
            MeanBetweenCheckpoints = TimeSpan.Zero,
            HasOlderNodes = false,
            UnequalLeases = false,
            UnequalQuotas = false,
            Options = new ProtocolOptions
            {
                Self = default,
                Nodes = [],
                Run = 0,
                Seed = 0,
                ShortLease = TimeSpan.FromMilliseconds(100),
                DropAfter = TimeSpan.FromMilliseconds(100),
                RestInterval = TimeSpan.FromSeconds(isIdle ? 2 : run.Drill == Drill.Rivals ? 0 : random.OneOf(0, 2)),
                RestAfter = TimeSpan.FromMilliseconds(300),
            },
        };
    }

    public void Run()
    {
        foreach (var node in cluster.Nodes) node.Start();
        while (!cluster.Nodes.All(node => node.Core?.Mode(node.Clock) == NodeMode.Alive))
        {
            cluster.RunFor(Slice);
            if (cluster.Scheduler.Now > cluster.Scenario.Recovery)
                throw new ViolationException("Liveness", "a calm cluster does not start");
        }

        foreach (var client in IsIdle(cluster.Scenario) ? [] : cluster.Clients) client.Start();
        cluster.RunFor(_options.Lease * _random.Between(0.5, 1.5));
        cluster.Trace.Add(cluster.Scheduler.Now, "drill", "", "", $"{cluster.Scenario.Drill}");
        switch (cluster.Scenario.Drill)
        {
            case Drill.Crash: Crash(); break;
            case Drill.Rivals: Rivals(); break;
            case Drill.BadLink: BadLink(); break;
            case Drill.Resets: Resets(); break;
            case Drill.Overload: Overload(); break;
            case Drill.Hang: Hang(); break;
        }
    }

    private static bool IsIdle(Scenario run) => run.Drill is Drill.Overload or Drill.Hang;

    private void Crash()
    {
        var victim = _random.Chance(0.7) ? Sequencer : _random.Pick(Followers);
        victim.Crash();
        foreach (var node in cluster.Nodes) node.Disconnect(victim);
        var readLease = cluster.Scenario.MajorityReaders == 1 ? TimeSpan.Zero : 1.1 * _options.ShortLease;
        ServesWithin(readLease + 12 * RoundTrip, "A crash costs no timeout");
    }

    private void Rivals()
    {
        Sequencer.Crash();
        foreach (var node in Followers) cluster.Network.Cut(Sequencer.Index, node.Index);
        cluster.RunFor(0.8 * _options.Lease);
        var pause = _options.Lease * _random.Between(0.5, 0.7);
        foreach (var node in Followers) node.Pause(pause);
        cluster.RunFor(pause);
        ServesWithin(_options.HeartbeatInterval + 14 * RoundTrip, "Rivals need no timeout");
    }

    private void BadLink()
    {
        var (sequencer, member) = (Sequencer, _random.Pick(Followers));
        var peers = _random.Chance(0.5) ? [sequencer] : cluster.Nodes;
        for (var resets = 0; resets < 5; resets++)
        {
            cluster.ResetConnections([member], peers, _random.Milliseconds(0, _random.OneOf(0, 100, 2000)));
            if (Successions(_options.Lease * _random.Unit()) > 0)
                throw new ViolationException("One bad link deposes nobody", $"{member.Id} has deposed {sequencer.Id}");
        }
    }

    // The first reset looks like a crash. A sequencer whose links keep losing messages may also hand over (R8).
    private void Resets()
    {
        var (hitsAll, outage) = (_random.Chance(0.5), _random.Milliseconds(0, _random.OneOf(0, 100)));
        for (var (resets, elections) = (1, 0); resets <= 8; resets++)
        {
            cluster.ResetConnections(hitsAll ? cluster.Nodes : [Sequencer], cluster.Nodes, outage);
            elections += Successions(_options.Lease);
            if (elections > (cluster.HasSlowHandover && outage > TimeSpan.Zero ? 2 : 1))
                throw new ViolationException("Resets cause no stream of elections", $"{elections} in {resets} resets");
        }
    }

    private void Overload()
    {
        RestsWithin(2 * _options.Lease);
        var (epoch, lateness) = (cluster.HighestPromise, cluster.Lateness = _random.Milliseconds(150, 1000));
        foreach (var node in cluster.Nodes) cluster.Network.Degrade(node.Index, lateness * _random.Between(0.5, 1), 0);
        ServesWithin(12 * lateness, "An overloaded view serves");
        RestsWithin(_options.Lease + 16 * lateness);
        if (cluster.HighestPromise != epoch)
            throw new ViolationException("Lateness causes no election", $"one at a lateness of {lateness}");
    }

    private void Hang()
    {
        RestsWithin(2 * _options.Lease);
        var victim = cluster.Hung = _random.Chance(0.5) ? Sequencer : _random.Pick(Followers);
        var epoch = cluster.HighestPromise;
        victim.Pause(60 * _options.Lease);
        cluster.RunFor(3 * _options.RestInterval);
        if (cluster.HighestPromise != epoch || !cluster.Nodes.All(node => node.Core!.IsResting))
            throw new ViolationException("A live node wakes nobody", $"the silence of {victim.Id} has");
        ServesWithin(1.5 * _options.Lease + 14 * RoundTrip, "A call finds a hung replica");
    }

    private void RestsWithin(TimeSpan bound)
    {
        for (var end = cluster.Scheduler.Now + bound; !cluster.Nodes.All(n => n.Core!.IsResting); cluster.RunFor(Slice))
            if (cluster.Scheduler.Now > end) throw new ViolationException("An idle view rests", $"not after {bound}");
    }

    // Lets the time pass, and counts the changes of the sequencer.
    private int Successions(TimeSpan time)
    {
        var count = 0;
        for (var end = cluster.Scheduler.Now + time; cluster.Scheduler.Now < end;)
        {
            var before = cluster.ActiveView.Sequencer;
            cluster.Scheduler.Step();
            if (cluster.ActiveView.Sequencer != before) count++;
        }

        return count;
    }

    private void ServesWithin(TimeSpan bound, string property)
    {
        var probe = new ProgressProbe(cluster, _random.Fork()) { Interval = Slice };
        for (var end = cluster.Scheduler.Now + bound + Slack; probe.Successes == 0; cluster.RunFor(Slice))
        {
            if (cluster.Scheduler.Now > end)
                throw new ViolationException(property, $"no service after {bound + Slack}");
            probe.Try(cluster.Nodes);
        }
    }
}
