using RecoverKV.Actors.Protocol.Elections;
using RecoverKV.Actors.Protocol.Pace;

namespace RecoverKV.Actors.Protocol;

/// <summary>R1: for how long this replica stays with its sequencer, and when it becomes a candidate. Not
/// thread-safe.</summary>
internal sealed class ElectionTimer(ProtocolContext context, ReplicaLog log, QuorumDelay delay, SlowUplink uplink)
{
    private readonly ProtocolOptions _options = context.Options;
    private SplitMix64 _random = new(context.Options.Seed);
    private TimeSpan _dueAt;
    private TimeSpan _candidateHeardAt = Times.Never;

    // How many round trips are added, because the configured jitter cannot separate distant candidates.
    private double _roundTrips;
    private bool _followsSequencer;

    /// <summary>When this replica last acknowledged a heartbeat or accepted a view, or an earlier process may
    /// have.</summary>
    public TimeSpan LastHeartbeat { get; private set; }

    /// <summary>Whether the sequencer's connections have ended since then.</summary>
    public bool HasLostSequencer { get; private set; }

    /// <summary>Whether it supports no other candidate. That serves stability, and not safety.</summary>
    public bool HearsSequencer => !HasLostSequencer && context.Now - LastHeartbeat < log.LeaseTime;

    /// <summary>How many members go first: those between the sequencer and this one in the list.</summary>
    public int Rank => RankOf(context.Self.Node);

    // A member outside the in-sync set may have to catch up, and one with a slow link would have to hand over.
    private bool GoesLast => !log.IsInSync || uplink.Rate > 0;

    private NodeId[] Members => log.View.Roster is null ? _options.Nodes : [.. log.View.Members.Select(m => m.Node)];

    /// <summary>Whether it is this replica's turn to canvass. Pauses that ended a lease time ago do not excuse the
    /// silence of a sequencer.</summary>
    public bool IsDue => context.Now >= _dueAt && !delay.WasPaused && !AwaitsLateNode && context.Now >= _dueAt
        + _roundTrips * (_followsSequencer && delay.SincePause >= log.LeaseTime ? delay.Network : delay.RoundTrip);

    // R18: the sequencer or the candidate is on a live node, and may only be waiting for CPU time.
    private bool AwaitsLateNode => context.Timing.IsLate
        && context.Now - Times.Max(_candidateHeardAt, HasLostSequencer ? null : LastHeartbeat) < context.Timing.Grace
        && log.Promised.Candidate != context.Self.Node && context.IsAlive(log.Promised.Candidate);

    /// <summary>Whether the candidate that has this replica's promise is still at work.</summary>
    public bool HasLiveCandidateAt(TimeSpan now) =>
        now - _candidateHeardAt < 2 * (context.Timing.ResendInterval + delay.RoundTrip);

    /// <summary>That candidate has sent a sign of life.</summary>
    public void CandidateHeard()
    {
        _candidateHeardAt = context.Now;
        Reset();
    }

    /// <summary>The sequencer has sent a heartbeat, so its campaign is over.</summary>
    public void SequencerHeard()
    {
        Reset();
        (_candidateHeardAt, _followsSequencer) = (Times.Never, true);
    }

    /// <summary>The replica starts.</summary>
    /// <param name="silentSince">Since when no earlier process has acknowledged anything.</param>
    public void Start(TimeSpan silentSince)
    {
        LastHeartbeat = silentSince;
        Reset();
        // The other members have been waiting meanwhile.
        if (log.HasView) _dueAt -= Times.Min(context.Now - LastHeartbeat, log.LeaseTime);
    }

    /// <summary>This replica stays with its sequencer for another lease time.</summary>
    public void HeartbeatAcknowledged() => (LastHeartbeat, HasLostSequencer) = (context.Now, false);

    /// <summary>The first in-sync member that is left is due at once, and the others in turn.</summary>
    public void SequencerLost(Func<NodeId, bool> isGone)
    {
        var turn = log.View.InSync.Count(node => !isGone(node) && (GoesLast || RankOf(node) < Rank));
        if (uplink.Rate > 0) turn += Rank;
        (_dueAt, _roundTrips) = (context.Now + turn * _options.ElectionRankDelay, turn);
        (HasLostSequencer, _candidateHeardAt) = (true, Times.Never);
    }

    /// <summary>Starts the wait again. The nodes that follow the sequencer in the list of members go first, so that
    /// candidates rarely collide.</summary>
    public void Reset(TimeSpan sooner = default)
    {
        // Before the first view, only a campaign in progress is worth waiting for.
        var wait = log.HasView ? log.LeaseTime
            : log.Promised.Epoch > Epoch.Zero ? _options.CampaignTimeout
            : TimeSpan.Zero;
        RetryWithin(_options.ElectionJitter);
        _dueAt += wait - sooner + Rank * _options.ElectionRankDelay;
        if (log.HasView && GoesLast)
            _dueAt += Members.Length * _options.ElectionRankDelay + _options.ResendInterval;
    }

    /// <summary>Becomes due after a random part of this time, and so many lease times and round trips.</summary>
    public void RetryWithin(TimeSpan time, int pauses = 0)
    {
        var share = _random.NextUnit();
        _dueAt = context.Now + pauses * log.LeaseTime + TimeSpan.FromTicks((long)(share * time.Ticks));
        (_roundTrips, _followsSequencer) = (1 + pauses + share * context.Nodes.Length, false);
    }

    private int RankOf(NodeId node)
    {
        var nodes = Members;
        var distance = Array.IndexOf(nodes, node) - Array.IndexOf(nodes, log.View.Sequencer) - 1;
        return (distance + 2 * nodes.Length) % nodes.Length;
    }
}
