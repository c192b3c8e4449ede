namespace RecoverKV.Actors.Protocol.Repair;

/// <summary>Uids that a replica lacked, and the peers that sent them.</summary>
internal sealed record FilledGap(UidRange Uids, NodeId[] Peers);

/// <summary>Joins the responses of peers into the gaps that they filled, for the node's log. Nothing in the protocol
/// depends on it. Not thread-safe.</summary>
internal sealed class FilledGaps
{
    // A host need not take them.
    private const int MaxGaps = 64;

    // In the order of their uids. No two touch.
    private readonly List<FilledGap> _gaps = [];

    /// <summary>A peer has sent these entries.</summary>
    public void Add(UidRange uids, NodeId peer)
    {
        var gap = new FilledGap(uids, [peer]);
        var at = _gaps.Count(other => other.Uids.Last.Next < uids.First);
        while (at < _gaps.Count && _gaps[at] is var other && other.Uids.First <= uids.Last.Next)
        {
            gap = new FilledGap(
                new UidRange(Uid.Min(gap.Uids.First, other.Uids.First), Uid.Max(gap.Uids.Last, other.Uids.Last)),
                [.. other.Peers.Union(gap.Peers).OrderBy(node => node.Name, StringComparer.Ordinal)]);
            _gaps.RemoveAt(at);
        }

        if (_gaps.Count < MaxGaps) _gaps.Insert(at, gap);
    }

    /// <summary>Removes and returns the first gap if it ends before a uid; otherwise null.</summary>
    public FilledGap? TakeBefore(Uid uid)
    {
        if (_gaps is not [var first, ..] || first.Uids.Last >= uid) return null;
        _gaps.RemoveAt(0);
        return first;
    }
}
