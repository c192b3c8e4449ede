using RecoverKV.Actors.Protocol.Sequencing;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R5: heartbeat rounds, and the read leases that they grant. A replica that acknowledges a round promises no other
/// epoch for a lease time. Once a majority has done so, every clock reading that arrived before the round began may be
/// echoed, and the replica that took it counts its lease from that reading. Not thread-safe.
/// </summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="view">The view.</param>
/// <param name="followers">The replicas.</param>
/// <param name="fit">Takes the times of the rounds.</param>
internal sealed class ReadLeaseGrants(ProtocolContext context, View view, FollowerSet followers, LeaseFit fit)
{
    // Without a majority no round completes, so their number is bounded.
    private const int MaxOpenRounds = 256;

    private readonly Dictionary<long, (TimeSpan StartedAt, HashSet<MemberId> Acknowledged)> _openRounds = [];
    private TimeSpan _nextRoundAt;

    /// <summary>When a round last completed, or the view began.</summary>
    public TimeSpan QuorumAt { get; private set; } = context.Now;

    /// <summary>Whether it is time for the next round.</summary>
    public bool IsRoundDue => context.Now >= _nextRoundAt;

    /// <summary>The latest round that has begun.</summary>
    public long Round { get; private set; }

    /// <summary>The latest round that a majority has acknowledged.</summary>
    public long CompletedRound { get; private set; }

    /// <summary>Whether a replica is out of service until the next round.</summary>
    public bool IsEchoAwaited { get; private set; }

    /// <inheritdoc cref="FollowerProgress.Excuse"/>
    public void Excuse(TimeSpan time) => QuorumAt = Times.Min(context.Now, QuorumAt + time);

    /// <summary>Begins a round, and returns its number.</summary>
    public long BeginRound(TimeSpan rest)
    {
        _openRounds.Add(++Round, (context.Now, []));
        _openRounds.Remove(Round - MaxOpenRounds);
        // A round must complete while it is among the open ones.
        var interval = Times.Max(context.Options.HeartbeatInterval, 2 * fit.Stretch / MaxOpenRounds);
        (_nextRoundAt, IsEchoAwaited) = (context.Now + Times.Max(interval, rest), false);
        // This node's replica runs on the same clock, so the sequencer takes the reading for it.
        followers.Own.AddReading(context.Now, context.Options.Run, context.Now);
        return Round;
    }

    /// <summary>The reading that a heartbeat to this node echoes; run 0 if there is none.</summary>
    public (long Run, TimeSpan Clock) EchoFor(NodeId node) => followers.Latest(node)?.Echo ?? default;

    /// <summary>The current run of a replica has acknowledged a round.</summary>
    public void Acknowledged(FollowerProgress follower, HeartbeatAck ack)
    {
        if (follower != followers.Own) follower.AddReading(context.Now, ack.Run, ack.Clock);
        if (!context.Votes(view, follower.Member) || !_openRounds.TryGetValue(ack.Round, out var round)) return;
        if (!round.Acknowledged.Add(follower.Member) || !IsQuorum(round.Acknowledged)) return;
        (QuorumAt, CompletedRound) = (context.Now, ack.Round);
        fit.RoundTook(context.Now - round.StartedAt);
        foreach (var member in followers.All) IsEchoAwaited |= member.Grant(round.StartedAt, gap: fit.LeaseTime / 2);
        foreach (var number in _openRounds.Keys)
            if (number <= ack.Round) _openRounds.Remove(number);
    }

    // The majority must include this node's replica. The other members promise it a new epoch at any time (R1), so once
    // this tenure and its record of grants are gone, only that replica's own wait protects the leases.
    private bool IsQuorum(HashSet<MemberId> acknowledged) =>
        acknowledged.Count >= view.Majority && acknowledged.Contains(context.Self);
}
