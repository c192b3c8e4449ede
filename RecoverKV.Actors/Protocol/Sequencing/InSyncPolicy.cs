namespace RecoverKV.Actors.Protocol;

/// <summary>R8: decides which members should be in-sync in the next view, and whether another node should lead it.
/// These are proposals; safety rests on the election that follows. Not thread-safe.</summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="slow">Knows which members are slow.</param>
internal sealed class InSyncPolicy(ProtocolContext context, SlowFollowerDetector slow)
{
    // A disk counts as stalled after this many times the silence limit without progress.
    private const int StallFactor = 5;
    private static readonly TimeSpan FirstJoinPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxJoinPause = TimeSpan.FromSeconds(30);

    private readonly ProtocolOptions _options = context.Options;

    // Replicas that failed to join the view that was meant to admit them. Each attempt interrupts service.
    private readonly Dictionary<NodeId, (TimeSpan RetryAt, TimeSpan Pause)> _failedJoins = [];

    /// <summary>A view has become active that was meant to have these nodes in-sync.</summary>
    public void NoteJoins(NodeId[] wanted, View view)
    {
        foreach (var node in wanted)
        {
            var hadFailed = _failedJoins.Remove(node, out var join);
            if (view.InSync.Contains(node)) continue;
            var pause = hadFailed ? Times.Min(2 * join.Pause, MaxJoinPause) : FirstJoinPause;
            _failedJoins[node] = (context.Now + pause, pause);
        }
    }

    /// <summary>Asks for a new view if the in-sync set should change, and returns whether it did. The next set is the
    /// current one without silent and slow members, plus the replicas that have caught up. Slow members are kept or
    /// added if a majority needs them.</summary>
    public bool TryChangeView(LedView view, ReplicaStatus replica)
    {
        if (!view.IsOpen || replica.IsLeaving) return false;
        var wanted = new HashSet<NodeId>();
        var reserve = new List<FollowerProgress>();
        var changes = false;
        foreach (var follower in view.Followers.All)
        {
            if (!view.View.HasMember(follower.Member.Node)) continue;
            var isFit = follower.IsInSync ? !IsSilent(view, follower) : HasCaughtUp(view, follower, replica);
            if (isFit && follower != view.Followers.Own
                && (follower.IsInSync ? slow.IsSlow(follower) : slow.IsOnProbation(follower)))
            {
                reserve.Add(follower);
                continue;
            }

            if (isFit) wanted.Add(follower.Member.Node);
            changes |= isFit != follower.IsInSync;
        }

        foreach (var follower in reserve.OrderBy(f => f.Pace.Lateness.Percent))
        {
            var isNeeded = wanted.Count < view.View.Majority && wanted.Add(follower.Member.Node);
            changes |= isNeeded != follower.IsInSync;
        }

        if (!changes || !IsMajority(view, wanted.Count)) return false;
        context.TellReplica(new SequencerOutput.ChangeView(view.Epoch, [.. wanted], wanted.Max(JoinDelay)));
        return true;
    }

    /// <summary>How many extra resend intervals a campaign should wait for a node. The wait grows with the pause
    /// between attempts, so the share of time without service does not.</summary>
    public double JoinDelay(NodeId node) => _failedJoins.GetValueOrDefault(node).Pause / FirstJoinPause;

    /// <summary>Whether a replica that is not in-sync has caught up and keeps pace.</summary>
    public bool MayJoin(LedView view, FollowerProgress follower, ReplicaStatus replica) =>
        HasCaughtUp(view, follower, replica) && !slow.IsOnProbation(follower);

    /// <summary>Asks the most advanced in-sync member to lead, and returns whether there is one. A view that is not
    /// open is not handed over, because only this sequencer knows which read leases it waits for.</summary>
    /// <param name="view">The active view.</param>
    /// <param name="isSlow">Whether this node is slow, so that only a healthy member would be better.</param>
    /// <param name="to">The only node that may be asked; null for any.</param>
    public bool TryHandOver(LedView view, bool isSlow, NodeId? to = null)
    {
        var successor = view.Followers.InSync
            .Where(f => f != view.Followers.Own && !IsSilent(view, f) && (!isSlow || SlowFollowerDetector.IsHealthy(f)))
            .Where(f => to is null || f.Member.Node == to)
            .MaxBy(f => f.Contiguous);
        if (successor is null || !view.IsOpen) return false;
        context.Send(successor.Member.Node, new Handover(view.Epoch, isSlow));
        return true;
    }

    /// <summary>Why the sequencer should step down; null if it should not.</summary>
    public string? ReasonToResign(LedView view, ReplicaStatus replica)
    {
        // A node whose disk accepts nothing can neither be elected again nor vote, so it keeps its role.
        if (context.Now - view.Grants.QuorumAt > 2 * view.LeaseTime && replica.DiskTrouble is null)
            return "it cannot reach a majority";
        if (!IsStalled(view, view.Followers.Own, replica.DiskTrouble is not null)) return null;

        // Reads are served as long as it leads, so it only makes way for a majority that stored what it could not.
        var others = 0;
        foreach (var follower in view.Followers.All)
        {
            if (follower != view.Followers.Own && view.View.HasMember(follower.Member) && !IsSilent(view, follower)
                && follower.Contiguous >= view.Batches.Last)
                others++;
        }

        return IsMajority(view, others) ? "its disk is not responding" : null;
    }

    /// <summary>Names the in-sync members with stalled disks if no majority is left without them; otherwise
    /// null.</summary>
    public string? StalledDisks(LedView view, ReplicaStatus replica)
    {
        var inSync = view.Followers.InSync;
        if (IsMajority(view, inSync.Count(f => !IsSilent(view, f)))) return null;
        var stalled = inSync
            .Where(f => !f.HasLeft && context.Now - f.HeardAt <= _options.SilenceLimit
                && IsStalled(view, f, f == view.Followers.Own && replica.DiskTrouble is not null))
            .Select(f => f.Member.Node).ToArray();
        return stalled.Length == 0 ? null : $"the disks of {string.Join(", ", stalled)} are not accepting writes";
    }

    private bool IsSilent(LedView view, FollowerProgress follower) =>
        follower != view.Followers.Own
        && (follower.HasLeft || context.Now - follower.HeardAt > _options.SilenceLimit || IsStalled(view, follower));

    // The member responds, but its disk completes no write, so nothing is committed.
    private bool IsStalled(LedView view, FollowerProgress follower, bool hasReportedTrouble = false) =>
        follower.Contiguous < view.Batches.Last
        && context.Now - follower.ProgressAt > (hasReportedTrouble ? 1 : StallFactor) * _options.SilenceLimit;

    // It lacks no more than what may be in flight. If the log no longer has those entries, it needs a state transfer
    // first; an attempt before that would fail and postpone the next one.
    private bool HasCaughtUp(LedView view, FollowerProgress follower, ReplicaStatus replica) =>
        context.Now - follower.HeardAt <= _options.SilenceLimit / 2
        && context.Now - view.ActiveAt > _options.HeartbeatInterval
        && follower.Contiguous + ((long)_options.BatchRequests * _options.BatchesInFlight) >= view.Batches.Committed
        && follower.Contiguous >= replica.Truncated
        && follower is { HasLeft: false, IsCutOff: false }
        && (!_failedJoins.TryGetValue(follower.Member.Node, out var join) || context.Now >= join.RetryAt);

    private bool IsMajority(LedView view, int count) =>
        count >= view.View.Majority || (context.HasBug(InjectedBugs.ShrinkWithoutMajority) && count > 0);
}
