using RecoverKV.Actors.Protocol.Sequencing;

namespace RecoverKV.Actors.Protocol;

/// <summary>A sequencer's state for one view. A view change replaces all of it. Not thread-safe.</summary>
internal sealed class LedView
{
    private const int RecentRounds = 5;

    private readonly ProtocolContext _context;
    private readonly Queue<Uid> _committedAtRounds = new();

    /// <summary>The state at the activation of a view.</summary>
    public LedView(ProtocolContext context, WriteQueue queue, SequencerInput.Lead lead, Uid committed, TimeSpan opensAt)
    {
        _context = context;
        (View, LeaseTime, ActiveAt, OpensAt) = (lead.View, lead.LeaseTime, context.Now, opensAt);
        Followers = new FollowerSet(context, View);
        Batches = new BatchPipeline(context, View, queue, Followers, committed);
        Grants = new ReadLeaseGrants(context, View, Followers, LeaseTime);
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
    public TimeSpan SilenceLimit => _context.Options.SilenceLimit + _context.Slack;

    /// <summary>When it became active.</summary>
    public TimeSpan ActiveAt { get; }

    /// <summary>R8: nothing is committed before the last read lease of a removed member has expired.</summary>
    public TimeSpan OpensAt { get; }

    /// <summary>Whether <see cref="OpensAt"/> has passed.</summary>
    public bool IsOpen => _context.Now >= OpensAt;

    /// <summary>The progress of each replica.</summary>
    public FollowerSet Followers { get; }

    /// <summary>R3, R4: uids, batches in flight and the commit point.</summary>
    public BatchPipeline Batches { get; }

    /// <summary>R5: heartbeat rounds and the read leases that they grant.</summary>
    public ReadLeaseGrants Grants { get; }

    /// <summary>R11: the digests that the replicas report.</summary>
    public DigestComparison Digests { get; }

    /// <summary>R15: the commit point of a few heartbeat rounds ago. A replica that has it lags by no more than its
    /// distance.</summary>
    public Uid RecentlyCommitted => _committedAtRounds.Peek();

    /// <summary>R8: the members that have caught up, but are kept out of the in-sync set.</summary>
    public NodeId[] Excluded { get; set; } = [];

    /// <summary>Which disks keep writes from being committed, in words; null if none do.</summary>
    public string? StalledDisks { get; set; }

    /// <summary>R3, R4: records what a replica has on disk, and commits what all in-sync members have.</summary>
    public FollowerProgress Acknowledged(MemberId from, Uid contiguous, Uid highest)
    {
        var follower = Followers.FindOrAdd(from);
        follower.Acknowledged(_context.Now, contiguous, highest);
        AdvanceCommitted();
        return follower;
    }

    /// <summary>R4: commits what all in-sync members have, once the view is open.</summary>
    public void AdvanceCommitted()
    {
        if (IsOpen || _context.HasBug(InjectedBugs.NoWaitForLease)) Batches.Commit(Followers.HeldByAll);
    }

    /// <summary>R5: begins a heartbeat round.</summary>
    public void SendHeartbeats(PaceMonitor pace, ReturnPolicy returns, TimeSpan rest)
    {
        var round = Grants.BeginRound(rest);
        // R18: without writes there is no delay to measure, and a survey would only add to an overload.
        if (Followers.Own.MayRest && !Followers.HasLearner) pace.SkipRound();
        else pace.BeginRound(this, round);
        _committedAtRounds.Enqueue(Batches.Committed);
        if (_committedAtRounds.Count > RecentRounds) _committedAtRounds.Dequeue();
        var slice = Digests.BeginRound(round, Batches.Committed);
        foreach (var node in _context.Nodes)
        {
            var (run, clock) = Grants.EchoFor(node);
            var heartbeat = new Heartbeat(Epoch, round, Batches.Committed, run, clock, Digests.Agreed, slice)
            {
                Version = Header.NewestVersion,
                OffersShortLease = _context.Options.ShortLease > TimeSpan.Zero,
                Rest = rest,
                WantsSurvey = pace.WantsSurvey,
                Exclusion = Followers.Latest(node) is { } follower ? returns.ExclusionOf(follower) : Exclusion.None,
            };
            _context.Replicate(node, heartbeat);
        }
    }

    /// <summary>R8: when the last read lease from this view's heartbeats, or an earlier view, ends.</summary>
    /// <param name="next">The next view, with the members that have promised it and so hold none.</param>
    public TimeSpan LeasesEndAt(SequencerInput.Lead next) => Followers.InSync
        .Where(follower => !follower.HasLeft && !next.Promised.Contains(follower.Member))
        .Where(follower => next.View.HasMember(follower.Member) || !_context.HasBug(InjectedBugs.RemovedLeaseIgnored))
        .Where(follower => !follower.UsesShortLease && !_context.HasBug(InjectedBugs.LongLeaseNotAwaited))
        .Aggregate(OpensAt, (latest, follower) => Times.Max(latest, follower.GrantedAt + LeaseTime));
}
