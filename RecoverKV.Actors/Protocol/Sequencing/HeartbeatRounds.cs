namespace RecoverKV.Actors.Protocol.Sequencing;

/// <summary>
/// R5: heartbeat rounds. Once a majority has acknowledged one, every clock reading that arrived before it began may be
/// echoed. Not thread-safe.
/// </summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="view">The view.</param>
/// <param name="followers">The replicas.</param>
/// <param name="leaseTime">The lease time of the view.</param>
internal sealed class HeartbeatRounds(ProtocolContext context, View view, FollowerSet followers, TimeSpan leaseTime)
{
    // The latest round that each member has acknowledged, which counts for the earlier ones too.
    private readonly Dictionary<MemberId, long> _acknowledged = [];

    /// <summary>When the next round is due.</summary>
    public TimeSpan NextRoundAt { get; private set; }

    /// <summary>When a round last completed, or the view began.</summary>
    public TimeSpan QuorumAt { get; private set; } = context.Now;

    /// <summary>Whether it is time for the next round.</summary>
    public bool IsRoundDue => context.Now >= NextRoundAt;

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
        (NextRoundAt, IsEchoAwaited) = (context.Now + Times.Max(context.Options.HeartbeatInterval, rest), false);
        // This node's replica runs on the same clock, so the sequencer takes the reading for it.
        followers.Own.AddReading(context.Now, Round, context.Options.Run, context.Now);
        return ++Round;
    }

    /// <summary>The reading that a heartbeat to this node echoes; run 0 if there is none.</summary>
    public (long Run, TimeSpan Clock) EchoFor(NodeId node) => followers.Latest(node)?.Echo ?? default;

    /// <summary>The current run of a replica has acknowledged a round.</summary>
    public void Acknowledged(FollowerProgress follower, HeartbeatAck ack)
    {
        if (follower != followers.Own) follower.AddReading(context.Now, Round, ack.Run, ack.Clock);
        if (!view.HasMember(follower.Member) || ack.Round > Round) return;
        _acknowledged[follower.Member] = Math.Max(ack.Round, _acknowledged.GetValueOrDefault(follower.Member));
        while (HasQuorum(CompletedRound + 1)) (QuorumAt, CompletedRound) = (context.Now, CompletedRound + 1);
        var gap = (leaseTime + context.Timing.Slack) / 2;
        foreach (var member in followers.All)
        {
            IsEchoAwaited |= member.EchoBefore(CompletedRound, gap)
                || (CompletedRound == Round && member is { IsInSync: true, EchoedAt: null, HasReadings: true });
        }
    }

    private bool HasQuorum(long round) => _acknowledged.GetValueOrDefault(context.Self) >= round
        && _acknowledged.Values.Count(latest => latest >= round) >= view.Majority;
}
