using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R8: finds members that are slow but not silent, such as a process that gets a fifth of the CPU time it needs, or a
/// disk that takes half a second per write. They answer heartbeats, yet every write waits for them. A member that was
/// removed is on probation until it has kept up for a while. Not thread-safe.
/// </summary>
/// <param name="context">The sequencer's context.</param>
internal sealed class SlowFollowerDetector(ProtocolContext context)
{
    private readonly TimeSpan _threshold = Lateness.Threshold(context.Options);
    private readonly Dictionary<NodeId, Probation> _probations = [];
    private TimeSpan? _measuredAt;
    private TimeSpan _nextHandoverAt = Times.Never;
    private TimeSpan _handoverPause;

    private sealed class Probation
    {
        /// <summary>For how long the member must be healthy without interruption.</summary>
        public required TimeSpan Length { get; init; }
        public required TimeSpan HealthySince { get; set; }

        /// <summary>The process run that it applies to; 0 if not known yet. A restart ends it.</summary>
        public required long Run { get; set; }

        /// <summary>The member has served it, so another removal is a relapse.</summary>
        public bool IsServed { get; set; }
    }

    /// <summary>Whether a member's probation is being measured.</summary>
    public bool HasProbations => _probations.Count > 0;

    private TimeSpan Window => Lateness.Window(_threshold);

    private TimeSpan FirstProbation => 5 * Window;

    private TimeSpan MaxProbation => 60 * Window;

    /// <summary>Whether a replica keeps up, and reports that its own ticks are on time.</summary>
    public static bool IsHealthy(FollowerProgress follower) =>
        follower.Pace.Lateness.IsWell && follower.TicksLate < Lateness.WellPercent;

    /// <summary>Whether an in-sync member should be removed.</summary>
    public bool IsSlow(FollowerProgress follower) =>
        follower.Pace.Lateness.IsSlow && !context.HasBug(InjectedBugs.SlowMemberKept);

    /// <summary>Whether a replica should stay out of the in-sync set unless a majority needs it.</summary>
    public bool IsOnProbation(FollowerProgress follower) =>
        follower.TicksLate >= Lateness.LatePercent
        || (_probations.TryGetValue(follower.Member.Node, out var probation)
            && context.Now - probation.HealthySince < probation.Length);

    /// <summary>Called first on each tick, with the active view if there is one.</summary>
    public void Measure(LedView? view)
    {
        var passed = context.Now - _measuredAt ?? TimeSpan.Zero;
        _measuredAt = context.Now;
        // After a pause of this process, acknowledgements may still be waiting to be received.
        if (view is null || passed > _threshold) return;
        var heldByMajority = view.Followers.InSync.Select(f => f.Contiguous).OrderDescending()
            .ElementAtOrDefault(view.View.Majority - 1);
        foreach (var follower in view.Followers.All)
        {
            follower.Pace.Measure(passed, follower.Contiguous, heldByMajority, _threshold);
            ReviewProbation(follower);
        }
    }

    /// <summary>A view has followed another one. A member that it removed for being slow is on probation at once; one
    /// that was silent, from the second time on. Each relapse doubles the probation, which limits the share of time in
    /// which the member can do harm.</summary>
    public void NoteDropped(LedView previous, View next)
    {
        foreach (var node in _probations.Keys)
            if (!next.Lists(node)) _probations.Remove(node);
        foreach (var follower in previous.Followers.InSync)
        {
            var node = follower.Member.Node;
            if (follower.HasLeft || next.InSync.Contains(node) || !next.HasMember(node)) continue;
            var length = BeginProbation(node, follower.Run, IsSlow(follower));
            if (IsSlow(follower))
            {
                context.Log(
                    LogEvents.SlowFollowerDropped,
                    $"{context.Self} is dropping {node} from the in-sync set because it delayed writes for most of the "
                    + $"last few seconds; it can rejoin after keeping up for {length.TotalSeconds:0.#} s");
            }
        }
    }

    /// <summary>This node took over from a sequencer that was slow.</summary>
    public void NoteSlowPredecessor(NodeId node) => BeginProbation(node, run: 0, wasSlow: true);

    /// <summary>Whether this node is slow itself, by its ticks or its disk, and has not just tried to hand
    /// over.</summary>
    public bool ShouldHandOver(LedView view, ReplicaStatus replica) =>
        (replica.IsSlow || IsSlow(view.Followers.Own)) && context.Now >= _nextHandoverAt
        && !context.HasBug(InjectedBugs.SlowMemberKept);

    /// <summary>A healthy member was asked to take over. If it does not, the next attempt waits twice as
    /// long.</summary>
    public void HandedOver()
    {
        context.Log(
            LogEvents.SlowSequencerHandover,
            $"{context.Self} is slow and is handing the sequencer role to another node");
        var isFirst = context.Now > _nextHandoverAt + MaxProbation;
        _handoverPause = isFirst ? FirstProbation : Times.Min(2 * _handoverPause, MaxProbation);
        _nextHandoverAt = context.Now + _handoverPause;
    }

    private TimeSpan BeginProbation(NodeId node, long run, bool wasSlow)
    {
        var length = wasSlow ? FirstProbation : TimeSpan.Zero;
        if (_probations.TryGetValue(node, out var last))
            length = Times.Max(length, last.IsServed ? Times.Max(2 * last.Length, Window) : last.Length);
        length = Times.Min(length, MaxProbation);
        _probations[node] = new Probation { Length = length, HealthySince = context.Now, Run = run };
        return length;
    }

    private void ReviewProbation(FollowerProgress follower)
    {
        if (!_probations.TryGetValue(follower.Member.Node, out var probation)) return;
        if (probation.Run == 0) probation.Run = follower.Run;
        var isHeard = context.Now - follower.HeardAt <= Times.Max(context.Options.SilenceLimit, 2 * _threshold);
        if (!IsHealthy(follower) || !isHeard) probation.HealthySince = context.Now;
        var healthyFor = context.Now - probation.HealthySince;
        probation.IsServed |= healthyFor >= probation.Length;
        if ((follower.Run != probation.Run && follower.Run != 0) || healthyFor > probation.Length + MaxProbation)
            _probations.Remove(follower.Member.Node);
    }
}
