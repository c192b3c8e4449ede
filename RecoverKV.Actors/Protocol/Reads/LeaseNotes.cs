namespace RecoverKV.Actors.Protocol.Reads;

/// <summary>R5: grants read leases, and notes them for this replica's promises. Not thread-safe.</summary>
internal sealed class LeaseNotes(ProtocolContext context, ReplicaLog log)
{
    private readonly Dictionary<NodeId, TimeSpan> _ends = [];
    private (NodeId[] Nodes, TimeSpan Until) _withheld = ([], Times.Never);

    public NotedLease[] Running =>
        [.. _ends.Keys.Select(n => new NotedLease(n, _ends[n] - context.Now)).Where(l => l.Left > TimeSpan.Zero)];

    /// <summary>Until this time, any node may have been granted the longest lease.</summary>
    public void AssumeGrants(TimeSpan until) => Note(NodeId.None, until + log.LeaseTime);

    /// <summary>A view has been accepted.</summary>
    public void BeginView()
    {
        _withheld.Nodes = [];
        if (!log.View.NotesLeases) AssumeGrants(context.Now);
        // Any other member may have granted leases in this very view, and then been restored from an older copy.
        else if (log.IsInSync) _ends.Clear();
    }

    /// <summary>R8: lets the leases of these nodes run out.</summary>
    public void Withhold(NodeId[] nodes) => _withheld = (nodes, context.Now + log.LeaseTime);

    public void OnConfirm(MemberId from, Confirm request)
    {
        var epoch = log.Promised.Epoch;
        var reply = new ConfirmReply(epoch, request.Run, request.Number);
        if (request.Lease > TimeSpan.Zero && request.Epoch == epoch && log.View.Epoch == epoch && MayGrant(from))
        {
            reply = reply with { Clock = request.Clock, Lease = Times.Min(request.Lease, log.LeaseTime) };
            Note(from.Node, context.Now + reply.Lease);
        }

        context.Send(from.Node, reply);
    }

    // After a restart, only the view on disk says how long a lease may be.
    private bool MayGrant(MemberId to) => log.IsViewDurable && log.View.IsInSync(to)
        && !(context.Now < _withheld.Until && _withheld.Nodes.Contains(to.Node));

    private void Note(NodeId holder, TimeSpan end) =>
        _ends[holder] = Times.Max(end, _ends.GetValueOrDefault(holder, end));
}
