namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R5: heartbeat rounds, and the read leases that they grant. A replica that acknowledges a round promises no other
/// epoch for a lease time. Once a majority has done so, every clock reading that arrived before the round began may be
/// echoed, and the replica that took it counts its lease from that reading. Not thread-safe.
/// </summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="view">The view.</param>
/// <param name="followers">The replicas.</param>
internal sealed class ReadLeaseGrants(ProtocolContext context, View view, FollowerSet followers)
{
    // Without a majority no round completes, so their number is bounded.
    private const int MaxOpenRounds = 256;

    private readonly Dictionary<long, (TimeSpan StartedAt, HashSet<MemberId> Acknowledged)> _openRounds = [];
    private long _round;
    private TimeSpan _nextRoundAt;

    /// <summary>When a round last completed, or the view began.</summary>
    public TimeSpan QuorumAt { get; private set; } = context.Now;

    /// <summary>Whether it is time for the next round.</summary>
    public bool IsRoundDue => context.Now >= _nextRoundAt;

    /// <summary>Begins a round, and returns its number.</summary>
    public long BeginRound()
    {
        _openRounds.Add(++_round, (context.Now, []));
        _openRounds.Remove(_round - MaxOpenRounds);
        _nextRoundAt = context.Now + context.Options.HeartbeatInterval;
        // This node's replica runs on the same clock, so the sequencer takes the reading for it.
        followers.Own.AddReading(context.Now, context.Options.Run, context.Now);
        return _round;
    }

    /// <summary>The reading that a heartbeat to this node echoes; run 0 if there is none.</summary>
    public (long Run, TimeSpan Clock) EchoFor(NodeId node) => followers.Latest(node)?.Echo ?? default;

    /// <summary>The current run of a replica has acknowledged a round.</summary>
    public void Acknowledged(FollowerProgress follower, HeartbeatAck ack)
    {
        if (follower != followers.Own) follower.AddReading(context.Now, ack.Run, ack.Clock);
        if (!context.Votes(view, follower.Member) || !_openRounds.TryGetValue(ack.Round, out var round)) return;
        if (!round.Acknowledged.Add(follower.Member) || !IsQuorum(round.Acknowledged)) return;
        QuorumAt = context.Now;
        foreach (var member in followers.All)
        {
            // A replica's first lease should not wait for the next regular round.
            if (member.Grant(upTo: round.StartedAt)) _nextRoundAt = context.Now;
        }

        foreach (var number in _openRounds.Keys)
            if (number <= ack.Round) _openRounds.Remove(number);
    }

    // The majority must include this node's replica. The other members promise it a new epoch at any time (R1), so once
    // this tenure and its record of grants are gone, only that replica's own wait protects the leases.
    private bool IsQuorum(HashSet<MemberId> acknowledged) =>
        acknowledged.Count >= view.Majority && acknowledged.Contains(context.Self);
}
