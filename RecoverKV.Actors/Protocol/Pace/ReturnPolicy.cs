using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R8: decides when a member that has left the in-sync set may return. Each departure that was not graceful, and each
/// failed attempt to join, is a strike. One strike expires every 60 windows, and a member with more than four stays
/// out. That bounds the view changes which a flapping node causes. With the defaults, a member returns about ten
/// seconds after it recovers, or up to a minute later if it keeps failing. Not thread-safe.
/// </summary>
/// <param name="context">The sequencer's context.</param>
/// <param name="pace">The delays of the replicas.</param>
internal sealed class ReturnPolicy(ProtocolContext context, PaceMonitor pace)
{
    private const int MaxStrikes = 4;

    // From this many strikes on, a member that was only silent has to show that it keeps pace.
    private const int StrikesOnProbation = 3;

    private readonly Dictionary<NodeId, Record> _records = [];

    private sealed class Record
    {
        /// <summary>When its last strike expires.</summary>
        public TimeSpan ClearAt { get; set; } = Times.Never;

        /// <summary>The process run that must keep pace before it returns: 0 for the next one that is heard, null for
        /// none. A restarted process has another run.</summary>
        public long? RunOnProbation { get; set; }

        /// <summary>How often in a row it has failed to join the view that was meant to admit it.</summary>
        public int FailedJoins { get; set; }

        public TimeSpan RetryAt { get; set; } = Times.Never;
    }

    private TimeSpan StrikeTime => 60 * context.Options.Window;

    /// <summary>Why a replica outside the set is kept there, unless a majority needs it.</summary>
    public Exclusion ExclusionOf(FollowerProgress follower)
    {
        var node = follower.Member.Node;
        if (follower.IsInSync || !_records.TryGetValue(node, out var record)) return Exclusion.None;
        if (record.RunOnProbation == 0) record.RunOnProbation = follower.Run;
        return record.RunOnProbation == follower.Run && !pace.KeepsPace(node) ? Exclusion.Slow
            : Strikes(record) > MaxStrikes || context.Now < record.RetryAt ? Exclusion.Flapping
            : Exclusion.None;
    }

    /// <summary>How many extra resend intervals a campaign should wait for a node that was too late before.</summary>
    public double JoinDelay(NodeId node) => _records.GetValueOrDefault(node)?.FailedJoins ?? 0;

    /// <summary>A view has become active.</summary>
    /// <param name="previous">The view before it, if this sequencer led it.</param>
    /// <param name="lead">The view, and what it was meant to be.</param>
    public void BeginView(LedView? previous, SequencerInput.Lead lead)
    {
        var view = lead.View;
        foreach (var (node, record) in _records)
        {
            if (!view.Lists(node)) _records.Remove(node);
            else if (view.InSync.Contains(node)) (record.RunOnProbation, record.FailedJoins) = (null, 0);
        }

        if (lead.SlowPredecessor is { } slow && !view.InSync.Contains(slow)) Strike(slow).RunOnProbation = 0;
        foreach (var node in lead.Wanted.Except(view.InSync).Except(previous?.View.InSync ?? []))
        {
            var record = Strike(node);
            record.RetryAt = context.Now + ++record.FailedJoins * 10 * context.Options.HeartbeatInterval;

            // A member that is too far away to join in time would otherwise be tried for ever.
            if (record.FailedJoins > 1 && view.HasMember(node)) record.RunOnProbation = 0;
        }

        foreach (var follower in previous?.Followers.InSync ?? [])
        {
            var node = follower.Member.Node;
            if (!view.InSync.Contains(node) && view.HasMember(node)) NoteDropped(follower);
        }
    }

    private void NoteDropped(FollowerProgress follower)
    {
        var node = follower.Member.Node;
        var isSlow = !follower.HasLeft && pace.IsSlow(node);
        var reason = follower.HasLeft ? "it is shutting down"
            : isSlow ? $"writes wait {pace.DelayOf(node)?.TotalMilliseconds:0} ms for it on average; it returns when "
                + "it keeps pace"
            : follower.Fault ?? "it was too late for the view change";
        context.Log(
            isSlow ? LogEvents.SlowFollowerDropped : LogEvents.FollowerDropped,
            $"{context.Self} is dropping {node} from the in-sync set because {reason}");
        if (follower.HasLeft) return;
        var record = Strike(node);
        if (isSlow || Strikes(record) >= StrikesOnProbation) record.RunOnProbation = follower.Run;
    }

    private Record Strike(NodeId node)
    {
        if (!_records.TryGetValue(node, out var record)) _records.Add(node, record = new Record());
        record.ClearAt = Times.Min(
            Times.Max(context.Now, record.ClearAt) + StrikeTime, context.Now + (MaxStrikes + 1) * StrikeTime);
        return record;
    }

    private double Strikes(Record record) => Math.Ceiling((record.ClearAt - context.Now) / StrikeTime);
}
