namespace RecoverKV.Actors.Protocol.Reads;

/// <summary>
/// R5: answers read index requests at the sequencer's node, and grants short leases with them. A short lease ends
/// before this replica's own, so an election waits it out like that one. Only a view change within the tenure needs
/// the record of them. Not thread-safe.
/// </summary>
internal sealed class ShortLeaseGrants(ProtocolContext context, ReplicaLog log, ReadLease lease, ReadIndex index)
{
    private readonly Dictionary<(MemberId Member, long Run), TimeSpan> _ends = [];
    private readonly Dictionary<NodeId, (MemberId From, ReadIndexRequest Request)> _waiting = [];

    /// <summary>While this replica's lease is valid or a majority confirms it, all that is committed is on its
    /// disk.</summary>
    public void OnRequest(MemberId from, ReadIndexRequest request)
    {
        if (!log.View.Lists(from.Node)) return;
        if (!lease.IsAlive) _waiting[from.Node] = (from, request);
        else if (lease.IsValid || context.HasBug(InjectedBugs.ReadIndexNotConfirmed)) Reply(from, request);
        else index.WhenConfirmed(isConfirmed => { if (isConfirmed) Reply(from, request); });
    }

    /// <summary>A heartbeat may have brought this replica into service.</summary>
    public void ServeWaiting()
    {
        if (_waiting.Count == 0 || !lease.IsAlive) return;
        foreach (var (from, request) in _waiting.Values) OnRequest(from, request);
        _waiting.Clear();
    }

    /// <summary>R8: a run of a member answers no more reads.</summary>
    public void OnLeaving(MemberId from, long run) => _ends.Remove((from, run));

    /// <summary>R8: when the leases of the members that have not promised a new epoch have ended.</summary>
    public TimeSpan EndWithout(IEnumerable<MemberId> promised)
    {
        var latest = context.Now;
        foreach (var ((member, _), end) in _ends)
            if (!promised.Contains(member)) latest = Times.Max(latest, end);
        return context.HasBug(InjectedBugs.ShortLeaseNotAwaited) ? context.Now : latest;
    }

    private void Reply(MemberId to, ReadIndexRequest request)
    {
        var reply = new ReadIndexReply(log.View.Epoch, request.Run, request.Number, log.Contiguous);
        context.Send(to.Node, reply with { Clock = request.Clock, Lease = Grant(to, request) });
    }

    private TimeSpan Grant(MemberId to, ReadIndexRequest request)
    {
        var view = log.View;
        if (view.Sequencer != context.Self.Node || request.Epoch != view.Epoch || !view.IsInSync(to) || !lease.IsValid)
            return TimeSpan.Zero;
        var time = context.HasBug(InjectedBugs.ShortLeaseOutlastsGrantor)
            ? request.Lease
            : Times.Min(request.Lease, Times.Max(lease.Left, TimeSpan.Zero));
        foreach (var (holder, end) in _ends)
            if (end <= context.Now) _ends.Remove(holder);
        var key = (to, request.Run);
        _ends[key] = Times.Max(context.Now + time, _ends.GetValueOrDefault(key, Times.Never));
        return time;
    }
}
