using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Sequencing;

/// <summary>From the sequencer to its replica, for the status: how many committed writes each node has not
/// acknowledged.</summary>
internal sealed record MemberLags(IReadOnlyDictionary<NodeId, long> Writes);

/// <summary>Makes the <see cref="MemberLags"/> of one tenure. It remembers the progress of a node that has left the
/// view, so the lag of a node that is down keeps growing. Not thread-safe.</summary>
internal sealed class LagReporter
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<NodeId, Uid> _contiguous = [];
    private TimeSpan _dueAt;

    /// <summary>The next report; null if none is due.</summary>
    public MemberLags? Next(TimeSpan now, Sequencer sequencer)
    {
        if (now < _dueAt || sequencer.Progress is not var (committed, progress)) return null;
        _dueAt = now + Interval;
        foreach (var (member, contiguous) in progress) _contiguous[member.Node] = contiguous;
        return new MemberLags(_contiguous.ToDictionary(node => node.Key, node => Math.Max(0, committed - node.Value)));
    }
}
