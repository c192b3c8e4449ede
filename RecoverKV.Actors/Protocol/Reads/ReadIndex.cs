namespace RecoverKV.Actors.Protocol;

/// <summary>R5: what a linearizable read waits for.</summary>
/// <param name="Uid">The uid that must be applied.</param>
/// <param name="Request">The read index request whose reply will give that uid; 0 if it is known.</param>
internal readonly record struct ReadPoint(Uid Uid, long Request = 0)
{
    /// <summary>Whether a state with this applied uid may answer the read.</summary>
    public bool IsReached(Uid applied) => Request == 0 && Uid <= applied;
}

/// <summary>
/// R5: linearizable reads outside the in-sync set. Writes are committed without such a replica, so it asks the
/// sequencer's node up to which uid they may have been. One request serves all reads that arrived before it was sent.
/// Not thread-safe.
/// </summary>
internal sealed class ReadIndex(ProtocolContext context, ReplicaLog log, ReadLease lease)
{
    // The shortest time between two requests while one is in flight.
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(5);

    // The numbers of the last request that was sent, and of the last one that a read waits for.
    private long _sent;
    private long _needed;
    private TimeSpan _sentAt = Times.Never;
    private (long Request, Uid Index) _reply;

    /// <summary>What a read that arrives now waits for, on a replica that serves.</summary>
    /// <param name="inSync">The uid that it waits for on an in-sync replica.</param>
    public ReadPoint PointFor(Uid inSync)
    {
        if (log.IsInSync) return new ReadPoint(inSync);
        var reuses = context.HasBug(InjectedBugs.EarlierReadIndexUsed) && _sent > _reply.Request;
        _needed = reuses ? _sent : _sent + 1;
        var point = new ReadPoint(Uid.Zero, _needed);
        Send();
        return point;
    }

    /// <summary>The point with its uid, if its request or a later one has been answered.</summary>
    public ReadPoint Resolve(ReadPoint point) =>
        point.Request > 0 && point.Request <= _reply.Request ? new ReadPoint(_reply.Index) : point;

    /// <summary>Sends the request that reads wait for. One that stays unanswered is followed by another.</summary>
    public void Send()
    {
        if (_needed <= _reply.Request || !lease.Serves) return;
        var pause = _needed <= _sent ? context.Options.HeartbeatInterval
            : _sent > _reply.Request ? MinInterval
            : TimeSpan.Zero;
        if (context.Now - _sentAt < pause) return;
        _sentAt = context.Now;
        if (log.IsInSync) _reply = (++_sent, log.Contiguous);
        else context.Send(log.View.Sequencer, new ReadIndexRequest(log.View.Epoch, context.Options.Run, ++_sent));
    }

    /// <summary>Answers another replica. While the read lease is valid, all that is committed is on this
    /// disk.</summary>
    public void OnRequest(NodeId from, ReadIndexRequest request)
    {
        if (lease.IsValid && log.View.Lists(from))
            context.Send(from, new ReadIndexReply(log.View.Epoch, request.Run, request.Number, log.Contiguous));
    }

    /// <summary>Takes a reply, unless it is outdated or for an earlier process.</summary>
    public void OnReply(ReadIndexReply reply)
    {
        if (reply.Run != context.Options.Run || reply.Number <= _reply.Request || reply.Number > _sent) return;
        _reply = (reply.Number, context.HasBug(InjectedBugs.ReadIndexNotAwaited) ? Uid.Zero : reply.Index);
    }
}
