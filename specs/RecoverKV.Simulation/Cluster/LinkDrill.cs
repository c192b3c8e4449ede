using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>R3, R8, R10: one node of a calm cluster has a slow link, under a steady load. The healthy majority answers
/// a small write within a second, and the node catches up if its link can carry the writes.</summary>
internal sealed class LinkDrill(SimulatedCluster cluster, LinkPlan plan)
{
    private const string Majority = "A healthy majority answers a small write in time";
    private const string CatchesUp = "A member catches up if its link can carry the writes";

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1), Slice = TimeSpan.FromMilliseconds(50);

    // The bound of docs/guarantees.md for a slow node to leave the in-sync set or its role.
    private static readonly TimeSpan Leaving = 15 * Second;

    // A sender that has given up a transfer waits this long for the first time.
    private static readonly TimeSpan Retry = 60 * Second;

    private readonly Prng _random = new(cluster.Scenario.Seed ^ 0x11A4);
    private readonly PacedWriters _bulk = new(cluster, (byte)'b', plan.Callers, plan.ValueBytes);
    private readonly PacedWriters _small = new(cluster, (byte)'s', callers: 1, valueBytes: 10) { Rate = 40 };
    private TimeSpan _excusedUntil;

    private TimeSpan Now => cluster.Scheduler.Now;

    private SimulatedNode Sequencer => cluster.Find(cluster.ActiveView.Sequencer)!;

    /// <summary>The scenario for the drill that follows a run.</summary>
    public static Scenario After(Scenario run)
    {
        var random = new Prng(run.Seed ^ 0x11A3);
        var (calm, plan) = (DrillRun.After(run), LinkPlan.Draw(random));
        return calm with
        {
            Links = plan,
            HasDataConnections = random.Chance(0.3),
            Clients = 0,
            MinDelay = calm.MaxDelay,
            Options = calm.Options with
            {
                RestInterval = TimeSpan.Zero,
                HistoryBytes = plan.Rate,
                LogBytesInMemory = plan.Rate,
                LogBytesKept = plan.Rate * random.OneOf(0, 2),
            },
        };
    }

    public void Run()
    {
        foreach (var node in cluster.Nodes) node.Start();
        _excusedUntil = 5 * Second;
        Until(() => cluster.Nodes.All(node => node.Core?.Mode(node.Clock) == NodeMode.Alive), 5 * Second, "Liveness");
        _small.Start();
        _bulk.Start();
        var slow = plan.Whose == SlowLink.Sequencer
            ? Sequencer
            : _random.Pick([.. cluster.Nodes.Except([Sequencer])]);
        if (plan.Whose == SlowLink.Returning) Return(slow);
        else SlowDown(slow);
    }

    private void Return(SimulatedNode member)
    {
        member.Crash();
        (_bulk.Keys, _bulk.Rate) = ((int)Math.Max(1, plan.StateBytes / plan.ValueBytes), 20 * plan.Rate);
        Until(() => _bulk.Written >= plan.StateBytes + 2 * plan.CheckpointBytes, 600 * Second, "Liveness");
        (_bulk.Keys, _bulk.Rate) = (Math.Min(_bulk.Keys, 4), plan.Load * plan.Rate);
        // The writes that are still in flight can make this more than the writers offer.
        var unhindered = Math.Min(WrittenIn(3 * Second), _bulk.Rate);
        var backlog = cluster.Nodes.Except([member]).Max(Backlog);
        Limit(member, up: _random.OneOf(0, plan.Rate), down: plan.Rate);
        member.Start();
        if (plan.CarriesWrites)
        {
            // At 1 Mbit/s, heartbeats and headers take 6% of the link, and round trips leave as much unused.
            var time = backlog / (plan.Rate * (0.85 - plan.Load)) * Second;
            var before = _bulk.Written;
            CatchUp(member, time + 15 * Second);
            var needed = backlog + _bulk.Written - before;
            var carried = cluster.Network.Queues.ReceivedBy(member.Index);
            Hold(carried <= 1.2 * needed, CatchesUp, $"its link has carried {carried} bytes for {needed}");
            return;
        }

        for (var i = 0; i < 4; i++)
        {
            var rate = WrittenIn(10 * Second);
            Hold(rate >= 0.9 * unhindered, Majority, $"the writers get {rate:0} of {unhindered:0} bytes per second");
        }

        EndOverload(member);
    }

    private void SlowDown(SimulatedNode node)
    {
        (_bulk.Keys, _bulk.Rate) = (4, plan.Load * plan.Rate);
        WrittenIn(_random.Between(2, 12) * Second);
        var isSequencer = plan.Whose == SlowLink.Sequencer;
        Limit(node, up: isSequencer ? plan.Rate : _random.OneOf(0, plan.Rate), down: isSequencer ? 0 : plan.Rate);
        _excusedUntil = Now + Leaving;
        WrittenIn(Leaving + 20 * Second);
        if (isSequencer)
        {
            // Its successor fails, which must not give the role back.
            var successor = Sequencer;
            successor.Crash();
            foreach (var other in cluster.Nodes) other.Disconnect(successor);
            cluster.Scheduler.After(Second, successor.Start);
            _excusedUntil = Now + Leaving;
            for (var end = Now + 5 * Second; Now < end; WrittenIn(Slice))
                Hold(Sequencer != node, Majority, $"{node.Id} has taken its role back");
        }

        EndOverload(node);
    }

    private void EndOverload(SimulatedNode node)
    {
        if (_random.Chance(0.5)) _bulk.Finish();
        else Limit(node, up: 0, down: 0);
        CatchUp(node, Retry + 15 * Second + cluster.Nodes.Max(Backlog) / (0.8 * plan.Rate) * Second);
    }

    // What a member needs that copies this node's checkpoint. The next one may be in progress.
    private long Backlog(SimulatedNode node) => node.Disk.Saved.Bytes + plan.CheckpointBytes + cluster.Committed
        .First(cluster.Committed.Top).Skip((int)node.Disk.Saved.Base.Applied.Value).Sum(e => e.Request.Encoded.Length);

    private void CatchUp(SimulatedNode member, TimeSpan bound)
    {
        // It has what was committed two seconds and two values ago.
        var lag = (int)((2 + 2.0 * plan.ValueBytes / plan.Rate) * (Second / Slice));
        var committed = new List<long>();
        Until(
            () =>
            {
                committed.Add(cluster.Committed.Top);
                return member.Core?.Contiguous.Value >= committed[Math.Max(0, committed.Count - lag)];
            },
            bound, CatchesUp);
    }

    private void Limit(SimulatedNode node, long up, long down)
    {
        cluster.Trace.Add(Now, "bandwidth", node.Id.Name, "", $"up {up}, down {down}");
        cluster.Network.Queues.Limit(node.Index, up, down);
    }

    // Lets the time pass, and returns the bytes per second.
    private double WrittenIn(TimeSpan time)
    {
        var (end, before) = (Now + time, _bulk.Written);
        Until(() => Now >= end, 2 * time + Second, "Liveness");
        return (_bulk.Written - before) / time.TotalSeconds;
    }

    private void Until(Func<bool> isReached, TimeSpan bound, string property)
    {
        for (var end = Now + bound; !isReached(); cluster.RunFor(Slice))
        {
            Hold(Now < end, property, $"not within {bound.TotalSeconds:0} s");
            Hold(!plan.CarriesWrites || cluster.Statistics.Transfers <= 1, CatchesUp, $"it has needed a second copy");
            var waited = Now - Times.Max(_small.OpenSince ?? Now, _excusedUntil);
            Hold(waited < Second, Majority, $"one has waited since {_small.OpenSince} in {cluster.ActiveView}");
        }
    }

    private void Hold(bool holds, string property, FormattableString detail)
    {
        if (!holds) throw new ViolationException(property, $"{FormattableString.Invariant(detail)}; {plan}");
    }
}
