using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;
using RecoverKV.Simulation.ReferenceModel;

namespace RecoverKV.Simulation.Properties;

/// <summary>
/// R13: however often the sequencer changes, a lease expires once the cluster has been in service for its time to live,
/// plus a constant for each view. A lease that has been renewed may take its time to live once more. The cluster is in
/// service during a window of time if its sequencer runs throughout, and applies all that it had proposed before.
/// A new sequencer also leaves no lease more time than the lease clock in the log allows.
/// </summary>
internal sealed class LeasesExpireInTime(SimulatedCluster cluster) : Property(cluster)
{
    // All in milliseconds.
    private const double Window = 100;
    private const double MaxGapBetweenSteps = 30;

    // The interval between entries of the lease clock, and the windows in which the last one may not be committed.
    private const double LostWithView = 1000 + 3 * Window;
    private const double Allowance = ReferenceState.MaxClockStep + 3 * Window;

    // The sequencer's clock may be slow.
    private const double ClockTolerance = 1.1;

    /// <summary>The time in service since the grant or the last keep-alive of a lease.</summary>
    private sealed class Age
    {
        public double InEarlierViews;
        public double InThisView;
        public bool WasRenewed;
    }

    // By id and the uid of the grant.
    private readonly Dictionary<(long, long), Age> _ages = [];
    private (TimeSpan Start, Uid Proposed)? _window;
    private TimeSpan _steppedAt;
    private Epoch _epoch;
    private (SimulatedNode? Node, int Life, Uid FirstUid) _tenure;

    protected override string Name => "Leases expire in time";

    public override void OnRequest(LeaseAsk ask) => Renew(ask);

    public override void OnLeaseAnswer(SimulatedNode node, LeaseAsk ask, LeaseReply reply) => Renew(ask);

    public override void AfterStep(SimulatedNode node, ReplicaCore core)
    {
        if (!core.IsSequencer || core.View.Epoch < _epoch || Cluster.Scenario.HasWildClocks) return;
        if (core.View.Epoch > _epoch) BeginView(core.View.Epoch);
        if (_tenure.Node != node || _tenure.Life != node.Life) _tenure = (node, node.Life, core.View.FirstUid);
        var now = Cluster.Scheduler.Now;
        if ((now - _steppedAt).TotalMilliseconds > MaxGapBetweenSteps) _window = null;
        _steppedAt = now;
        if (!core.CanExpireLeases || core.Mode(node.Clock) != NodeMode.Alive || Cluster.Committed.State.LeaseClock == 0
            || node.Sequencer is not { Sequencer.LastQueued: { } proposed } sequencer
            || sequencer.Lag.TotalMilliseconds > MaxGapBetweenSteps)
        {
            _window = null;
            return;
        }

        if (_window is { } window)
        {
            var passed = (now - window.Start).TotalMilliseconds;
            if (passed < Window) return;
            if (core.Applied >= window.Proposed) Count(core, passed);
        }

        _window = (now, proposed);
    }

    private void BeginView(Epoch epoch)
    {
        (_epoch, _window) = (epoch, null);
        foreach (var age in _ages.Values)
        {
            age.InEarlierViews += Math.Max(0, age.InThisView - LostWithView);
            age.InThisView = 0;
        }
    }

    private void Count(ReplicaCore sequencer, double passed)
    {
        foreach (var lease in Cluster.Committed.State.Leases.Values)
        {
            if (sequencer.State.Leases.Find(lease.Id) is not { IsEnding: false } own) continue;
            if (own.Record.Granted < _tenure.FirstUid.Value) CheckInherited(sequencer, own);
            if (!_ages.TryGetValue((lease.Id, lease.Granted), out var age))
                _ages[(lease.Id, lease.Granted)] = age = new Age();
            age.InThisView += passed;
            var total = age.InEarlierViews + age.InThisView;
            Hold(total <= (age.WasRenewed ? 2 : 1) * lease.TimeToLive * ClockTolerance + Allowance,
                $"lease {lease.Id} of {lease.TimeToLive} ms has not expired after {total:F0} ms in service");
        }
    }

    private void CheckInherited(ReplicaCore sequencer, Lease lease)
    {
        if (lease.Renewal != Renewal.None || lease.Record.CountedFrom == 0) return;
        var age = sequencer.State.Leases.Clock.Reading - lease.Record.CountedFrom;
        var left = sequencer.TimeLeft(lease).TotalMilliseconds;
        Hold(left <= Math.Max(0, lease.Record.TimeToLive - age) + Window,
            $"lease {lease.Record.Id} of {lease.Record.TimeToLive} ms has {left:F0} ms left at an age of {age} ms");
    }

    private void Renew(LeaseAsk ask)
    {
        if (ask.Request.Question != LeaseQuestion.KeepAlive) return;
        foreach (var id in ask.Request.Leases)
        {
            if (Cluster.Committed.State.Leases.TryGetValue(id, out var lease))
                _ages[(id, lease.Granted)] = new Age { WasRenewed = true };
        }
    }
}
