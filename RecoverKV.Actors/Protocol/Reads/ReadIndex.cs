using RecoverKV.Actors.Protocol.Reads;

namespace RecoverKV.Actors.Protocol;

/// <summary>R5: what a linearizable read waits for.</summary>
/// <param name="Uid">The uid that must be applied.</param>
/// <param name="Request">The read index request whose reply will give that uid; 0 if it is known.</param>
/// <param name="InSyncIn">The epoch for which the uid holds if that reply confirms it; zero for none.</param>
internal readonly record struct ReadPoint(Uid Uid, long Request = 0, Epoch InSyncIn = default)
{
    /// <summary>Whether a state with this applied uid may answer the read.</summary>
    public bool IsReached(Uid applied) => Request == 0 && Uid <= applied;
}

/// <summary>
/// R5: linearizable reads without a read lease. Writes may be committed without such a replica. An in-sync one rules
/// that out by <see cref="Confirmations"/>, which also bring it a lease. Any other asks the sequencer's node up to
/// which uid they may have been. One request serves all reads that arrived before it was sent. Not thread-safe.
/// </summary>
internal sealed class ReadIndex(ProtocolContext context, ReplicaLog log, ReadLease lease)
{
    // The shortest time between two requests while one is in flight.
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(5);

    private readonly Confirmations _confirmations = new(context, log);
    private readonly Queue<(long Request, Action<bool> Then)> _waiting = new();

    // The numbers of the last request that was sent, and of the last one that a read waits for.
    private long _sent;
    private long _needed;
    private TimeSpan _sentAt = Times.Never;
    private (long Request, Uid Index, Epoch Epoch) _reply;
    private bool _wantsLease;

    /// <summary>Whether an action waits for its confirmation.</summary>
    public bool HasWaiting => _waiting.Count > 0;

    /// <summary>What a read that arrives now waits for, on a replica that serves.</summary>
    /// <param name="inSync">The uid that it waits for on an in-sync replica.</param>
    public ReadPoint PointFor(Uid inSync) => TryUseLease()
        ? new ReadPoint(inSync)
        : Resolve(new ReadPoint(inSync, NextRequest(), log.IsInSync ? log.View.Epoch : Epoch.Zero));

    /// <summary>Whether a read may rest on the lease, which it renews. If not, the next request asks for one.</summary>
    public bool TryUseLease()
    {
        _wantsLease = !lease.IsValid;
        if (!_wantsLease) RenewLease();
        return !_wantsLease;
    }

    /// <summary>Runs the action, after those before it: with true once it is confirmed that no later view is active
    /// now, whatever lease this replica has, or with false if it is no longer ALIVE.</summary>
    public void WhenConfirmed(Action<bool> then)
    {
        _waiting.Enqueue((NextRequest(), then));
        RunWaiting();
    }

    /// <summary>Runs the action right after those that wait now.</summary>
    public void AfterWaiting(Action<bool> then) => _waiting.Enqueue((0, then));

    /// <summary>Runs the actions whose outcome is known.</summary>
    public void RunWaiting()
    {
        while (_waiting.TryPeek(out var next) && (next.Request <= _reply.Request || !lease.IsAlive))
            _waiting.Dequeue().Then(lease.IsAlive);
    }

    /// <summary>The point with its uid, if its request or a later one has been answered.</summary>
    public ReadPoint Resolve(ReadPoint point) =>
        point.Request > 0 && point.Request <= _reply.Request
            ? new ReadPoint(point.InSyncIn == _reply.Epoch ? point.Uid : _reply.Index)
            : point;

    /// <summary>Sends the request that reads wait for. One that stays unanswered is followed by another.</summary>
    public void Send()
    {
        if (_needed <= _reply.Request || !lease.Serves) return;
        var pause = _needed <= _sent
            ? (log.IsInSync ? _confirmations.Timeout : null)
                ?? context.Options.HeartbeatInterval + context.Timing.ResponseGrace
            : _sent > _reply.Request ? MinInterval
            : TimeSpan.Zero;
        if (context.Now - _sentAt >= pause) Request();
    }

    /// <summary>Takes a reply, unless it is outdated or for an earlier process.</summary>
    public void OnReply(ReadIndexReply reply)
    {
        if (reply.Run != context.Options.Run || reply.Number <= _reply.Request || reply.Number > _sent) return;
        _reply = (reply.Number, reply.Index, reply.Epoch);
    }

    /// <summary>Takes a member's reply.</summary>
    public void OnReply(MemberId from, ConfirmReply reply)
    {
        if (!lease.IsAlive) return;
        lease.OnReply(from, reply);
        _confirmations.OnReply(from, reply);
        TakeConfirmation();
    }

    /// <inheritdoc cref="Confirmations.OnEcho"/>
    public void OnEcho(Heartbeat heartbeat)
    {
        if (!lease.IsAlive || heartbeat.LeaseRun != context.Options.Run) return;
        _confirmations.OnEcho(heartbeat.LeaseFrom);
        TakeConfirmation();
        if (lease.IsKept) RenewLease();
    }

    private void RenewLease()
    {
        if (lease.IsRenewalDue) _confirmations.Request(0, lease.Ask());
    }

    // The request that covers what has arrived so far.
    private long NextRequest()
    {
        _needed = _sent + 1;
        Send();
        return _needed;
    }

    private void TakeConfirmation()
    {
        if (_confirmations.Confirmed > _reply.Request)
            _reply = (_confirmations.Confirmed, log.Contiguous, log.View.Epoch);
    }

    private void Request()
    {
        _sentAt = context.Now;
        if (log.IsInSync) _confirmations.Request(++_sent, _wantsLease ? lease.Ask() : TimeSpan.Zero);
        else context.Send(log.View.Sequencer, new ReadIndexRequest(log.View.Epoch, context.Options.Run, ++_sent));
        _wantsLease = false;
        TakeConfirmation();
    }
}
