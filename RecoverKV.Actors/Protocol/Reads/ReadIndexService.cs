namespace RecoverKV.Actors.Protocol.Reads;

/// <summary>R5: answers read index requests at the sequencer's node. Not thread-safe.</summary>
internal sealed class ReadIndexService(ProtocolContext context, ReplicaLog log, ReadLease lease, ReadIndex index)
{
    private readonly Dictionary<NodeId, (MemberId From, ReadIndexRequest Request)> _waiting = [];

    /// <summary>While this replica's lease is valid or a majority confirms it, all that is committed is on its
    /// disk.</summary>
    public void OnRequest(MemberId from, ReadIndexRequest request)
    {
        if (!log.View.Lists(from.Node)) return;
        if (!lease.IsAlive) _waiting[from.Node] = (from, request);
        else if (index.TryUseLease()) Reply(from, request);
        else index.WhenConfirmed(isConfirmed => { if (isConfirmed) Reply(from, request); });
    }

    /// <summary>A heartbeat may have brought this replica into service.</summary>
    public void ServeWaiting()
    {
        if (_waiting.Count == 0 || !lease.IsAlive) return;
        foreach (var (from, request) in _waiting.Values) OnRequest(from, request);
        _waiting.Clear();
    }

    private void Reply(MemberId to, ReadIndexRequest request) =>
        context.Send(to.Node, new ReadIndexReply(log.View.Epoch, request.Run, request.Number, log.Contiguous));
}
