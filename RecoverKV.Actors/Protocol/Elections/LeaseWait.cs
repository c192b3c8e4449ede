namespace RecoverKV.Actors.Protocol.Elections;

/// <summary>R2, R5: the read leases that a campaign must wait out before it creates its view. Two majorities share a
/// member, so its promises list every lease. Not thread-safe.</summary>
internal sealed class LeaseWait(ProtocolContext context)
{
    private readonly List<(NodeId Holder, TimeSpan End)> _leases = [];
    private readonly HashSet<MemberId> _promised = [];

    /// <summary>A member has promised, and so holds no lease.</summary>
    public void Release(MemberId member) => _promised.Add(member);

    /// <summary>Takes the list of a promise.</summary>
    public void Add(Promise promise)
    {
        foreach (var (holder, left) in promise.Leases) _leases.Add((holder, context.Now + left));
    }

    /// <summary>The lease that ends last; null if none runs.</summary>
    public (NodeId Holder, TimeSpan End)? Last(View newest)
    {
        var holders = newest.Members.Where(newest.IsInSync).Except(_promised);
        var running = _leases.FindAll(lease => lease.End > context.Now && (!newest.NotesLeases
            || holders.Any(member => lease.Holder == member.Node || lease.Holder == NodeId.None)));
        return running.Count == 0 ? null : running.MaxBy(l => l.End);
    }
}
