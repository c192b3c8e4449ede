namespace RecoverKV.Actors.Protocol.Elections;

/// <summary>R2, R5: the read leases that a campaign must wait out before it creates its view. Two majorities share a
/// member, so its promises list every lease. Not thread-safe.</summary>
internal sealed class LeaseWait(ProtocolContext context, ReplicaLog log, Epoch handover)
{
    private readonly List<(NodeId Holder, TimeSpan End)> _leases = [];
    private readonly HashSet<MemberId> _promised = [];

    // The views that have outlasted all earlier leases. 0.5.0 hands over no other.
    private readonly HashSet<Epoch> _settled = [handover];

    /// <summary>A member has promised, and so holds no lease.</summary>
    public void Release(MemberId member) => _promised.Add(member);

    /// <summary>Takes the list of a promise. A node of 0.5.0 has none, and waits by itself, except after a handover or
    /// for the sequencer's node, whose own list is complete.</summary>
    public void Add(Promise promise)
    {
        if (promise.View.NotesLeases) _settled.Add(promise.View.Epoch);
        foreach (var (holder, left) in promise.Leases ?? []) _leases.Add((holder, context.Now + left));
        if (promise.Leases is null && handover > Epoch.Zero)
            _leases.Add((NodeId.None, context.Now + log.LeaseTimeOf(promise.View)));
    }

    /// <summary>The lease that ends last; null if none runs.</summary>
    public (NodeId Holder, TimeSpan End)? Last(View newest)
    {
        var holders = newest.Members.Where(newest.IsInSync).Except(_promised);
        var running = _leases.FindAll(lease => lease.End > context.Now && (!_settled.Contains(newest.Epoch)
            || holders.Any(member => lease.Holder == member.Node || lease.Holder == NodeId.None)));
        return running.Count == 0 ? null : running.MaxBy(l => l.End);
    }
}
