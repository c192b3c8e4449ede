using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Pace;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>R8: decides which members should be in-sync in the next view, and whether another node should lead it.
/// These are proposals; safety rests on the election that follows. Not thread-safe.</summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="pace">Knows which members are slow.</param>
/// <param name="returns">Knows which members may return.</param>
/// <param name="holdUps">Knows which members hold up commits.</param>
/// <param name="bottleneck">Knows whether this node's link does.</param>
internal sealed class InSyncPolicy(
    ProtocolContext context, PaceMonitor pace, ReturnPolicy returns, HoldUps holdUps, Bottleneck bottleneck)
{
    // A disk counts as stalled after this many times the silence limit without progress, unless it is always so slow.
    private const int StallFactor = 5;

    // The least number of windows between two handovers from one slow sequencer to the next.
    private const int HandoverPause = 30;

    private readonly ProtocolOptions _options = context.Options;
    private TimeSpan _nextHandoverAt = Times.Never;
    private TimeSpan _handoverEndsAt = Times.Never;

    /// <summary>This node has taken over from a slow sequencer.</summary>
    public void NoteSlowPredecessor() => _nextHandoverAt = context.Now + HandoverPause * _options.Window;

    /// <summary>Asks for a new view if the in-sync set should change, and returns whether it did. The next set is the
    /// current one without silent and slow members, plus the replicas that have caught up and may return. Others are
    /// kept or added if a majority needs them.</summary>
    public bool TryChangeView(LedView view, ReplicaStatus replica)
    {
        // A view change would compete with the campaign of the successor.
        if (replica.IsLeaving || context.Now < _handoverEndsAt) return false;
        var wanted = new HashSet<NodeId>();
        var reserve = new List<FollowerProgress>();
        var changes = false;
        foreach (var follower in view.Followers.All)
        {
            var node = follower.Member.Node;
            if (!view.View.HasMember(node)) continue;
            var isFit = IsFit(view, follower, replica);
            if (isFit && follower != view.Followers.Own && !IsExcused(view, follower)
                && (follower.IsInSync
                    ? (pace.IsSlow(node) || holdUps.IsHoldingUp(view, follower))
                        && (!bottleneck.IsSuspected || follower.IsDisconnected)
                    : returns.ExclusionOf(follower) != Exclusion.None))
            {
                reserve.Add(follower);
                continue;
            }

            if (isFit) wanted.Add(node);
            changes |= isFit != follower.IsInSync;
        }

        // Exchanging members is of no use if this node is the cause.
        foreach (var follower in reserve.OrderBy(f => f.IsInSync && !holdUps.HasTurned && holdUps.IsHoldingUp(view, f))
            .ThenBy(f => !f.IsInSync).ThenBy(f => pace.DelayOf(f.Member.Node)))
        {
            var isNeeded = wanted.Count < view.View.Majority && wanted.Add(follower.Member.Node);
            changes |= isNeeded != follower.IsInSync;
        }

        if (!changes || !IsMajority(view, wanted.Count)) return false;
        foreach (var follower in view.Followers.InSync)
            follower.Fault = wanted.Contains(follower.Member.Node) ? null : FaultOf(view, follower);
        var stalled = view.Followers.InSync.Where(f => IsStalled(view, f) || holdUps.IsHoldingUp(view, f));
        context.TellReplica(new SequencerOutput.ChangeView(view.Epoch, [.. wanted], wanted.Max(returns.JoinDelay))
        {
            Stalled = [.. stalled.Select(follower => follower.Member.Node)],
        });
        return true;
    }

    /// <summary>Whether a replica that is not in-sync has caught up and may return.</summary>
    public bool MayJoin(LedView view, FollowerProgress follower, ReplicaStatus replica) =>
        HasCaughtUp(view, follower, replica) && returns.ExclusionOf(follower) == Exclusion.None;

    /// <summary>The members that have caught up, but may not return.</summary>
    public NodeId[] Excluded(LedView view, ReplicaStatus replica) => view.View.InSync.Length == view.View.Members.Length
        ? []
        : [.. view.View.Members.Select(view.Followers.Find).OfType<FollowerProgress>()
            .Where(f => returns.ExclusionOf(f) != Exclusion.None && HasCaughtUp(view, f, replica))
            .Select(f => f.Member.Node)];

    /// <summary>Asks the most advanced in-sync member to lead, and returns whether there is one.</summary>
    /// <param name="view">The active view.</param>
    /// <param name="to">The only node that may be asked; null for any.</param>
    /// <param name="isOptional">Whether no member with a slow link may be asked.</param>
    public bool TryHandOver(LedView view, NodeId? to = null, bool isOptional = false)
    {
        var successor = view.Followers.InSync
            .Where(f => f != view.Followers.Own && !IsSilent(view, f) && (to is null || f.Member.Node == to))
            .MaxBy(f => (!f.IsDisconnected, f.SlowUplink == 0, f.Contiguous));
        if (successor is null || (isOptional && HasSlowerLink(view, successor))) return false;
        context.Send(successor.Member.Node, new Handover(view.Epoch));
        return true;
    }

    /// <summary>Asks another member to lead if writes would be noticeably faster then, and returns whether it
    /// did.</summary>
    public bool TryHandOverToFaster(LedView view, ReplicaStatus replica)
    {
        var own = view.Followers.Own;
        // A survey is the better judge, but takes longer.
        var (inTurn, rate) = (holdUps.AreInTurn && own.LeadCost == TimeSpan.Zero, bottleneck.Rate);
        if (own.LeadCost == TimeSpan.Zero && !inTurn && rate == 0) return false;
        // The rates keep the role from going round, so a slow link need not wait out the pause.
        if (context.Timing.IsLate || context.Now < (rate > 0 ? _handoverEndsAt + _options.Window : _nextHandoverAt))
            return false;
        // If all links are slow, the role stays with the node that has tried last, unless another was much faster.
        var successor = view.Followers.All.ToArray()
            .Where(f => view.View.HasMember(f.Member) && f != own && IsFit(view, f, replica))
            .Where(f => rate > 0 ? f.SlowUplink == 0 || f.SlowUplink > 2 * rate
                : !HasSlowerLink(view, f)
                    && (inTurn ? f.Round >= view.Rounds.CompletedRound : pace.WouldLeadFaster(f, own)))
            .OrderBy(f => !f.IsInSync).ThenBy(f => f.LeadCost).FirstOrDefault();
        if (successor is null) return false;
        var reason = rate > 0 ? $"because writes wait for its own link, which carries {SlowMember.Show(rate)}"
            : inTurn ? "because its followers fall silent in turn"
            : $"where a write would take {successor.LeadCost.TotalMilliseconds:0} ms instead of "
                + $"{own.LeadCost.TotalMilliseconds:0} ms";
        context.Log(
            LogEvents.SlowSequencerHandover,
            $"{context.Self} is handing the sequencer role to {successor.Member.Node}, {reason}");
        context.Send(successor.Member.Node, new Handover(view.Epoch, Slow: true));
        _handoverEndsAt = context.Now + _options.CampaignTimeout;
        _nextHandoverAt = context.Now + _options.CampaignTimeout + _options.Window;
        return true;
    }

    /// <summary>Whether heartbeats should be left out now. A sequencer with disk trouble or slow peers keeps its role
    /// without a majority. If the others can hear it all the same, they need its silence to elect another.</summary>
    public bool ShouldKeepSilent(LedView view) =>
        (long)((context.Now - view.Rounds.QuorumAt - context.Timing.Grace) / view.LeaseTime) % 6 >= 3;

    /// <summary>Why the sequencer should step down; null if it should not.</summary>
    public string? ReasonToResign(LedView view, ReplicaStatus replica)
    {
        // A node whose disk accepts nothing can neither be elected again nor vote, so it keeps its role.
        if (context.Now - view.Rounds.QuorumAt > 2 * (view.LeaseTime + context.Timing.Slack)
            && replica.DiskTrouble is null)
            return "it cannot reach a majority";
        var own = view.Followers.Own;
        if (!IsStalled(view, own, replica.DiskTrouble is not null) && !holdUps.IsHoldingUp(view, own)) return null;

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
            .Where(f => !f.HasLeft && context.Now - f.HeardAt <= view.SilenceLimit
                && IsStalled(view, f, f == view.Followers.Own && replica.DiskTrouble is not null))
            .Select(f => f.Member.Node).ToArray();
        return stalled.Length == 0 ? null : $"the disks of {string.Join(", ", stalled)} are not accepting writes";
    }

    private string FaultOf(LedView view, FollowerProgress follower) =>
        follower.IsDisconnected ? "its connections have ended"
        : follower.Round < view.Rounds.CompletedRound
            ? $"it has not responded for {(context.Now - follower.HeardAt).TotalMilliseconds:0} ms"
            : $"it has stored no write for {(context.Now - follower.ProgressAt).TotalMilliseconds:0} ms";

    private bool IsFit(LedView view, FollowerProgress follower, ReplicaStatus replica) =>
        follower.IsInSync ? !IsSilent(view, follower) : HasCaughtUp(view, follower, replica);

    private bool IsSilent(LedView view, FollowerProgress follower) =>
        follower != view.Followers.Own
        && (follower.HasLeft || context.Now - follower.HeardAt > view.SilenceLimit || IsStalled(view, follower)
            || (context.Timing.IsLate && context.Now - follower.HeardAt > _options.SilenceLimit
                && !context.IsAlive(follower.Member.Node)));

    // R18: an overload drops no member for its pace. An idle view also takes one back, because it cannot rest without.
    private bool IsExcused(LedView view, FollowerProgress follower) => context.Timing.IsLate && !follower.IsDisconnected
        && (follower.IsInSync || view.Followers.Own.MayRest) && context.IsAlive(follower.Member.Node);

    // The member responds, but its disk completes no write, so nothing is committed.
    private bool IsStalled(LedView view, FollowerProgress follower, bool hasReportedTrouble = false) =>
        follower.Contiguous < view.Batches.Last && !view.Batches.IsReceiving(follower)
        && (context.Now - follower.BehindSince > StallFactor * view.SilenceLimit
            || context.Now - follower.ProgressAt > (hasReportedTrouble
                ? view.SilenceLimit
                : Times.Max(StallFactor * view.SilenceLimit, 2 * view.Batches.CommitTime)));

    // It lacks no more than what may be in flight, by number and by time. If the log no longer has those entries, it
    // needs a state transfer first; an attempt before that would fail and postpone the next one.
    private bool HasCaughtUp(LedView view, FollowerProgress follower, ReplicaStatus replica) =>
        context.Now - follower.HeardAt <= view.SilenceLimit / 2
        && context.Now - view.ActiveAt > _options.HeartbeatInterval
        && follower.Contiguous + ((long)_options.BatchRequests * _options.BatchesInFlight) >= view.Batches.Committed
        && follower.Contiguous >= replica.Truncated && view.Batches.IsNear(follower)
        && follower is { HasLeft: false, IsCutOff: false };

    private static bool HasSlowerLink(LedView view, FollowerProgress member) => member.SlowUplink > 0
        && (view.Followers.Own.SlowUplink == 0 || view.Followers.Own.SlowUplink > 2 * member.SlowUplink);

    private static bool IsMajority(LedView view, int count) => count >= view.View.Majority;
}
