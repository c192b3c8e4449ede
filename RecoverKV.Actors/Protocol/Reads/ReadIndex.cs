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
/// R5: linearizable reads without a read lease. Writes may be committed without such a replica, so it asks the
/// sequencer's node up to which uid they may have been. One request serves all reads that arrived before it was sent,
/// and gets an in-sync follower its next short lease. Not thread-safe.
/// </summary>
internal sealed class ReadIndex(ProtocolContext context, ReplicaLog log, ReadLease lease)
{
    // A lease is renewed at half its time, which leaves two round trips for that.
    private const int RoundTripsPerLease = 4;

    // The shortest time between two requests while one is in flight.
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(5);

    // The numbers of the last request that was sent, and of the last one that a read waits for.
    private long _sent;
    private long _needed;
    private TimeSpan _sentAt = Times.Never;
    private (long Request, Uid Index, Epoch Epoch) _reply;
    private TimeSpan _wanted = context.Options.ShortLease;

    /// <summary>What a read that arrives now waits for, on a replica that serves.</summary>
    /// <param name="inSync">The uid that it waits for on an in-sync replica.</param>
    public ReadPoint PointFor(Uid inSync)
    {
        if (lease.IsValid)
        {
            if (lease.IsShort && lease.Left < _wanted / 2 && context.Now - _sentAt > _wanted / 4) Request();
            return new ReadPoint(inSync);
        }

        var reuses = context.HasBug(InjectedBugs.EarlierReadIndexUsed) && _sent > _reply.Request;
        _needed = reuses ? _sent : _sent + 1;
        var point = new ReadPoint(inSync, _needed, log.IsInSync ? log.View.Epoch : Epoch.Zero);
        Send();
        return point;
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
        var pause = _needed <= _sent ? context.Options.HeartbeatInterval
            : _sent > _reply.Request ? MinInterval
            : TimeSpan.Zero;
        if (context.Now - _sentAt >= pause) Request();
    }

    /// <summary>Takes a reply, unless it is outdated or for an earlier process.</summary>
    public void OnReply(ReadIndexReply reply)
    {
        if (reply.Run != context.Options.Run || reply.Number <= _reply.Request || reply.Number > _sent) return;
        _reply = (reply.Number, context.HasBug(InjectedBugs.ReadIndexNotAwaited) ? Uid.Zero : reply.Index, reply.Epoch);
        if (reply.Lease == TimeSpan.Zero || reply.Epoch != log.View.Epoch) return;
        lease.TakeGrant(reply.Clock, reply.Lease);
        var needed = Times.Min(RoundTripsPerLease * (context.Now - reply.Clock), log.LeaseTime);
        _wanted = Times.Max(context.Options.ShortLease, needed);
    }

    private void Request()
    {
        _sentAt = context.Now;
        var request = new ReadIndexRequest(log.View.Epoch, context.Options.Run, ++_sent);
        if (lease.IsShort && log.IsInSync) request = request with { Clock = context.Now, Lease = _wanted };
        context.Send(log.View.Sequencer, request);
    }
}
