using RecoverKV.Actors.Protocol;

namespace RecoverKV.Simulation.Cluster;

/// <summary>
/// Progress with any majority: only a majority of the members is healed, and it must serve within a bound. The other
/// nodes stay dead, cut off, half connected or flapping. In some seeds the majority is slower than any timeout.
/// </summary>
internal sealed class LastingFaults(SimulatedCluster cluster, Prng random, Action<SimulatedNode> heal)
{
    private const int LongQueue = 100;
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(20);

    private readonly HashSet<SimulatedNode> _healed = [];
    private readonly Dictionary<SimulatedNode, List<(int From, int To)>> _cuts = [];

    // The views that any node has accepted, from the active one on.
    private readonly List<View> _views = [];
    private bool _hasEnded;

    public bool HasBegun { get; private set; }

    /// <summary>A node accepts a view, which may never become active.</summary>
    public void OnAccepted(View view)
    {
        _views.RemoveAll(other => other.Epoch < cluster.ActiveView.Epoch || other.Epoch == view.Epoch);
        _views.Add(view);
    }

    /// <summary>Picks the majority, mostly without the sequencer of the latest view, and breaks the rest.</summary>
    /// <param name="witness">A node that should be part of the majority, if any.</param>
    public void Begin(SimulatedNode? witness)
    {
        HasBegun = true;
        var avoided = random.Chance(0.7) ? _views.LastOrDefault()?.Sequencer : null;
        var order = random.Sample(cluster.Nodes, cluster.Nodes.Length)
            .OrderBy(node => node.Id == avoided ? 2 : node == witness ? 0 : 1);
        _healed.UnionWith(cluster.Nodes);
        foreach (var node in order.Reverse())
        {
            _healed.Remove(node);
            if (!HasMajority()) _healed.Add(node);
        }

        cluster.Trace.Add(cluster.Scheduler.Now, "majority", "", "", Names());
        foreach (var node in cluster.Nodes)
        {
            heal(node);
            SlowDown(node, cluster.Scenario.LastingDelays);
            if (!_healed.Contains(node)) Break(node);
        }
    }

    /// <summary>Runs until the majority has served twice, a lease time apart.</summary>
    public void Await()
    {
        var probe = new ProgressProbe(cluster, random.Fork());
        var limit = Recovery.Deadline(cluster);
        var (committed, committedAt) = (cluster.Committed.Top, cluster.Scheduler.Now);
        var twoQueues = committed + 2L * cluster.Scenario.Options.WaitingRequests;
        // The clients' load would queue up for ever in front of the probe.
        if (cluster.Scenario.LastingDelay is var delay && delay > TimeSpan.Zero)
            cluster.Scheduler.After(15 * delay, () => Array.ForEach(cluster.Clients, client => client.Finish()));
        while (probe.Successes < 2)
        {
            if (!HasMajority())
            {
                // The members have changed. With too many damaged disks, nothing is promised.
                if (cluster.Nodes.FirstOrDefault(node => !_healed.Contains(node)) is not { } next) break;
                Mend(next);
                _healed.Add(next);
                heal(next);
                limit = Recovery.Deadline(cluster);
            }

            if (cluster.Scheduler.Now > limit + Recovery.LostTime(cluster))
                throw new ViolationException("Any majority serves", $"{Names()} do not serve");
            probe.Try([.. cluster.Nodes.Where(_healed.Contains)]);
            cluster.RunUntil(cluster.Scheduler.Now + Slice);
            if (cluster.Committed.Top == committed) continue;
            // With tiny batches, the writes in front of each of the probe's two can take longer than any recovery.
            if (committed < twoQueues && cluster.Nodes.Any(HasLongQueue))
                limit += Times.Min(cluster.Scheduler.Now - committedAt, cluster.Scenario.Options.ResendInterval);
            (committed, committedAt) = (cluster.Committed.Top, cluster.Scheduler.Now);
        }

        _hasEnded = true;
        foreach (var node in cluster.Nodes) SlowDown(node, default);
    }

    private bool HasLongQueue(SimulatedNode node) =>
        node.Sequencer?.Sequencer.LastQueued?.Value - cluster.Committed.Top >= LongQueue;

    /// <summary>A view that changes the members needs both majorities, and so do the elections after it.</summary>
    public bool IsMajority(ICollection<SimulatedNode> nodes)
    {
        return cluster.ActiveView.Epoch > Epoch.Zero
            && _views.Where(view => view.Epoch >= cluster.ActiveView.Epoch).Append(cluster.ActiveView).All(
                view => View.IsMajority(view.Members, Votes) && View.IsMajority(view.Roster?.Previous ?? [], Votes));

        bool Votes(MemberId member) => cluster.Find(member.Node) is { } node && nodes.Contains(node)
            && node.OwnMember == member && !node.OwnDisk.LostFacts;
    }

    private void SlowDown(SimulatedNode node, (TimeSpan Sync, TimeSpan RoundTrip, TimeSpan Pause) delays)
    {
        node.Disk.Latency = delays.Sync;
        cluster.Network.Degrade(node.Index, delays.RoundTrip / 4, loss: 0);
        if (delays.Pause > TimeSpan.Zero) Starve(node, delays.Pause);
    }

    private void Starve(SimulatedNode node, TimeSpan pause)
    {
        if (_hasEnded) return;
        node.Pause(pause);
        cluster.Scheduler.After(pause * random.Between(1.1, 1.4), () => Starve(node, pause));
    }

    private bool HasMajority() => IsMajority(_healed);

    private string Names() => string.Join(' ', cluster.Nodes.Where(_healed.Contains).Select(node => node.Id));

    private void Break(SimulatedNode node)
    {
        switch (random.Below(7))
        {
            case 0 or 1:
                node.Crash();
                Cut(node, sends: true, receives: true);
                break;
            case 2:
                Cut(node, sends: true, receives: true);
                break;
            case 3:
                var sends = random.Chance(0.5);
                Cut(node, sends, receives: !sends);
                break;
            case 4:
                Cut(node, sends: true, receives: true, share: 0.5);
                break;
            default:
                Flap(node, random.OneOf(0.2, 1, 3) * cluster.Scenario.Options.Lease, crashes: random.Chance(0.3));
                break;
        }
    }

    private void Flap(SimulatedNode node, TimeSpan longest, bool crashes)
    {
        if (_hasEnded || _healed.Contains(node)) return;
        if (Mend(node)) node.Start();
        else
        {
            if (crashes) node.Crash();
            Cut(node, sends: true, receives: true);
        }

        cluster.Scheduler.After(random.Between(TimeSpan.Zero, longest), () => Flap(node, longest, crashes));
    }

    private void Cut(SimulatedNode node, bool sends, bool receives, double share = 1)
    {
        var links = _cuts[node] = [];
        foreach (var other in cluster.Nodes.Where(other => other != node))
        {
            if (sends && random.Chance(share)) links.Add((node.Index, other.Index));
            if (receives && random.Chance(share)) links.Add((other.Index, node.Index));
        }

        cluster.Trace.Add(
            cluster.Scheduler.Now, "cut", "", "", string.Join(' ', links.Select(l => $"n{l.From + 1}>n{l.To + 1}")));
        foreach (var (from, to) in links) cluster.Network.Cut(from, to);
    }

    private bool Mend(SimulatedNode node)
    {
        if (!_cuts.Remove(node, out var links)) return false;
        cluster.Trace.Add(cluster.Scheduler.Now, "mend", node.Id.Name);
        foreach (var (from, to) in links) cluster.Network.Mend(from, to);
        return true;
    }
}
