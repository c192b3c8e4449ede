using RecoverKV.Actors.Protocol.Sequencing;

namespace RecoverKV.Actors.Protocol;

/// <summary>A sequencer's state for one view. A view change replaces all of it. Not thread-safe.</summary>
internal sealed class LedView
{
    private readonly ProtocolContext _context;

    /// <summary>The state at the activation of a view.</summary>
    public LedView(ProtocolContext context, WriteQueue queue, SequencerInput.Lead lead, LedView? previous)
    {
        _context = context;
        (View, LeaseTime, ActiveAt) = (lead.View, lead.LeaseTime, context.Now);
        Followers = new FollowerSet(context, View, previous?.Followers);
        var committed = Uid.Max(lead.Committed, previous?.Batches.Committed ?? Uid.Zero);
        Batches = new BatchPipeline(context, View, queue, Followers, committed);
        Rounds = new HeartbeatRounds(context, View, Followers, LeaseTime);
        Digests = new DigestComparison(context, View);
        Digests.CompareNext(lead.Slice);
    }

    /// <summary>The view.</summary>
    public View View { get; }

    /// <summary>Its epoch.</summary>
    public Epoch Epoch => View.Epoch;

    /// <summary>R5: its lease time.</summary>
    public TimeSpan LeaseTime { get; }

    /// <summary>R8: for how long a member may be silent.</summary>
    public TimeSpan SilenceLimit => _context.Options.SilenceLimit + _context.Timing.Slack;

    /// <summary>When it became active.</summary>
    public TimeSpan ActiveAt { get; }

    /// <summary>The progress of each replica.</summary>
    public FollowerSet Followers { get; }

    /// <summary>R3, R4: uids, batches in flight and the commit point.</summary>
    public BatchPipeline Batches { get; }

    /// <summary>R5: heartbeat rounds and their echoes.</summary>
    public HeartbeatRounds Rounds { get; }

    /// <summary>R11: the digests that the replicas report.</summary>
    public DigestComparison Digests { get; }

    /// <summary>R8: the members that have caught up, but are kept out of the in-sync set.</summary>
    public NodeId[] Excluded { get; set; } = [];

    /// <summary>Which disks keep writes from being committed, in words; null if none do.</summary>
    public string? StalledDisks { get; set; }

    /// <summary>R3, R4: records what a replica has on disk, and commits what all in-sync members have.</summary>
    public FollowerProgress Acknowledged(MemberId from, Uid contiguous, Uid highest)
    {
        var follower = Followers.FindOrAdd(from);
        follower.Acknowledged(_context.Now, contiguous, highest);
        Batches.Commit(Followers.HeldByAll);
        return follower;
    }

    /// <summary>R5: begins a heartbeat round.</summary>
    public void SendHeartbeats(PaceMonitor pace, ReturnPolicy returns, TimeSpan rest)
    {
        var round = Rounds.BeginRound(rest);
        Batches.BeginRound(round);
        // R18: without writes there is no delay to measure, and a survey would only add to an overload.
        if (_context.Timing.IsLate || (Followers.Own.MayRest && !Followers.HasLearner)) pace.SkipRound();
        else pace.BeginRound(this, round);
        var slice = Digests.BeginRound(round, Batches.Committed);
        foreach (var node in _context.Nodes)
        {
            var (run, clock) = Rounds.EchoFor(node);
            var heartbeat = new Heartbeat(Epoch, round, Batches.Committed, run, clock, Digests.Agreed, slice)
            {
                Rest = rest,
                WantsSurvey = pace.WantsSurvey,
                Exclusion = Followers.Latest(node) is { } follower ? returns.ExclusionOf(follower) : Exclusion.None,
            };
            _context.Replicate(node, heartbeat);
        }
    }
}
