using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol.Replication;

/// <summary>
/// R18: a replica's side of a view that rests. Heartbeats are rare then, and all read leases expire. The replica stays
/// in service and starts no election, until a call, a peer or a missing heartbeat wakes the view. That affects only
/// time. Not thread-safe.
/// </summary>
internal sealed class Rest(ProtocolContext context, ReplicaLog log, IStateMachine machine, ElectionTimer timer)
{
    private TimeSpan _calledAt = Times.Never;
    private TimeSpan _until = Times.Never;
    private Epoch _epoch;

    public bool IsResting { get; private set; }

    /// <summary>When the next heartbeat of the rest is overdue.</summary>
    public TimeSpan OverdueAt => _until - WakeTime;

    /// <summary>Whether this replica has no clients, and no work of its own.</summary>
    public bool MayRest =>
        context.Options.RestInterval > TimeSpan.Zero && context.Now - _calledAt >= context.Options.RestAfter
        && log.IsInSync && machine.Applied == log.Entries.Held.Highest && machine.IsIdle;

    private TimeSpan WakeTime => log.LeaseTime / 2;

    /// <summary>Whether the sequencer counts as alive without heartbeats: the view rests, or is waking.</summary>
    public bool CoversSilenceAt(TimeSpan now) =>
        (now < _until || (IsResting && context.HasBug(InjectedBugs.RestNeverEnds))) && _epoch == log.Promised.Epoch;

    public void OnHeartbeat(Heartbeat heartbeat)
    {
        (_epoch, IsResting) = (heartbeat.Epoch, heartbeat.Rest > TimeSpan.Zero && MayRest);
        _until = IsResting ? context.Now + heartbeat.Rest + 2 * WakeTime : Times.Min(_until, context.Now + WakeTime);
    }

    /// <summary>A client has made a call.</summary>
    public void Called()
    {
        _calledAt = context.Now;
        Wake();
    }

    /// <summary>Wakes all nodes. They hold an election unless the sequencer responds.</summary>
    public void Wake()
    {
        if (!IsResting || context.HasBug(InjectedBugs.RestNeverEnds)) return;
        (IsResting, _until) = (false, context.Now + WakeTime);
        timer.Reset(sooner: log.LeaseTime - WakeTime);
        foreach (var node in context.Nodes) context.Send(node, new Probe(Epoch.Zero, 0));
    }

    /// <summary>The sequencer is gone, so there is nothing to wake.</summary>
    public void End() => (IsResting, _until) = (false, Times.Never);

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        if (context.Now >= OverdueAt) Wake();
    }
}
