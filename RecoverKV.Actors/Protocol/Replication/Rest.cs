using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Replication;

/// <summary>
/// R18: a replica's side of a view that rests. Heartbeats are rare then, and all read leases expire. The replica stays
/// in service and starts no election, until a call, a peer or a silent node wakes the view. That affects only time.
/// Not thread-safe.
/// </summary>
internal sealed class Rest(
    ProtocolContext context, ReplicaLog log, IStateMachine machine, ElectionTimer timer, Overload overload)
{
    // In lease times: for how long calls must go on to count as steady.
    private const int BusyAfter = 10;

    private TimeSpan _calledAt = Times.Never;
    private TimeSpan _calledSince = Times.Never;
    private TimeSpan _until = Times.Never;
    private TimeSpan _heartbeatDueAt;
    private TimeSpan? _waitingSince;
    private Epoch _epoch;

    public bool IsResting { get; private set; }

    /// <summary>Whether most members' nodes have fallen silent.</summary>
    public bool IsCutOff => overload.HasLostMajority;

    /// <summary>When the next heartbeat of the rest is overdue.</summary>
    public TimeSpan OverdueAt => _until - WakeTime;

    /// <summary>Whether this replica has no calls, and no work of its own.</summary>
    public bool MayRest =>
        context.Options.RestInterval > TimeSpan.Zero && !IsCalled && log.IsInSync && machine.IsIdle
        && (machine.Applied == Highest
            || (machine.Applied.Next == Highest && LeaseClock.IsEntry(log.Entries.Find(Highest)?.Request)));

    /// <summary>Whether a client has needed the view since the start.</summary>
    public bool HasBeenNeeded { get; private set; }

    /// <summary>Whether it has steady calls.</summary>
    public bool IsBusy => IsCalled && _calledAt - _calledSince > BusyAfter * context.Options.Lease;

    private Uid Highest => log.Entries.Held.Highest;

    private bool IsCalled => context.Now - _calledAt < context.Options.RestAfter;

    private TimeSpan WakeTime => log.LeaseTime / 2;

    /// <summary>Whether the sequencer counts as alive without heartbeats: the view rests, or is waking.</summary>
    public bool CoversSilenceAt(TimeSpan now) =>
        _epoch == log.Promised.Epoch && now < _until + context.Timing.ViewGrace;

    public void OnHeartbeat(Heartbeat heartbeat)
    {
        (_epoch, IsResting) = (heartbeat.Epoch, heartbeat.Rest > TimeSpan.Zero && MayRest);
        _heartbeatDueAt = context.Now + heartbeat.Rest + WakeTime;
        _until = IsResting ? _heartbeatDueAt + WakeTime : Times.Min(_until, context.Now + WakeTime);
    }

    /// <summary>A message of a peer, or a batch of this node's sequencer. Keep-alives, the lease clock, pings and
    /// responses need no heartbeats. The sender of anything else has woken the others itself.</summary>
    public void OnMessage(PeerMessage message)
    {
        switch (message)
        {
            case Append { Batch.Requests: [var only] } when LeaseClock.IsEntry(only):
            case Forward { Request: Forwarded { Message: LeaseRequest { Question: LeaseQuestion.KeepAlive } } }:
                return;
            case Append or Forward or ReadIndexRequest or Confirm { Number: > 0, Lease.Ticks: > 0 }:
                NoteCall();
                break;
            case Heartbeat or HeartbeatAck or Confirm or ConfirmReply or Appended or Commit or ForwardReply
                or ProbeReply or CanvassReply or Probe { Number: > 0 } or Probe { Clock.Ticks: not 0 }:
                return;
        }

        if (IsResting) Wake([log.View.Sequencer]);
    }

    /// <summary>A client has made a call.</summary>
    public void Called()
    {
        NoteCall();
        Wake(context.Nodes);
    }

    /// <summary>A client asks who leads, perhaps because the sequencer does not answer it.</summary>
    public void SequencerSought()
    {
        HasBeenNeeded = true;
        if (context.Now >= _heartbeatDueAt + context.Timing.ViewGrace) Wake(context.Nodes);
    }

    /// <summary>The sequencer is gone, so there is nothing to wake.</summary>
    public void End() => (IsResting, _until) = (false, Times.Never);

    /// <summary>Time has passed.</summary>
    /// <param name="isWaiting">Whether a call waits for another node.</param>
    public void Tick(bool isWaiting)
    {
        var now = context.Now;
        _waitingSince = isWaiting ? _waitingSince ?? now : null;
        if (now - _waitingSince >= context.Timing.ResendInterval) Called();
        if (!IsResting || (now < OverdueAt && !IsCutOff)) return;
        var excused = Times.Min(context.AliveFor(log.View.Sequencer), _heartbeatDueAt + context.Timing.HungAfter - now);
        // A node's time shrinks again when a lateness ends.
        excused = Times.Min(excused, context.Options.RestInterval);
        if (excused > TimeSpan.Zero && !IsCutOff) _until = now + excused + WakeTime;
        else Wake(context.Nodes);
        if (IsCutOff) End();
    }

    private void NoteCall() =>
        (_calledSince, _calledAt, HasBeenNeeded) = (IsCalled ? _calledSince : context.Now, context.Now, true);

    // The replicas hold an election unless the sequencer responds.
    private void Wake(NodeId[] nodes)
    {
        if (!IsResting) return;
        (IsResting, _until) = (false, context.Now + WakeTime);
        timer.Reset(sooner: log.LeaseTime - WakeTime);
        foreach (var node in nodes) context.Send(node, new Probe(Epoch.Zero, 0));
    }
}
