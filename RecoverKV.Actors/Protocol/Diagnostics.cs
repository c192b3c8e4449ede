using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Elections;

namespace RecoverKV.Actors.Protocol;

/// <summary>What writes wait for, and for how much longer if that is known.</summary>
internal sealed record WriteWait(string Cause, TimeSpan? Left = null)
{
    public override string ToString() =>
        Left is { } left ? FormattableString.Invariant($"{Cause}, which expires in {left.TotalSeconds:0.0} s") : Cause;
}

/// <summary>Keeps the explanations of why a replica is not in service, for the log and the status. Each one is valid
/// until another view is accepted. Nothing in the protocol depends on them. Not thread-safe.</summary>
internal sealed class Diagnostics(ProtocolContext context, ReplicaLog log, ElectionTimer timer, QuorumDelay delay)
{
    // An election takes about one lease time, so a missing quorum is reported only after a few.
    private const int ReportAfterLeases = 4;

    private (string Text, Epoch View)? _otherHistory, _digestsDiffer, _lostWrites, _noQuorum;
    private (TimeSpan DueAt, string? Logged)? _warning;

    /// <summary>How this replica's data disagrees with that of others; null if it is not known to.</summary>
    public string? Disagreement => Current(_otherHistory) ?? Current(_digestsDiffer);

    private Remedies Remedies => context.Options.Remedies;

    private string RescueHint =>
        $"If too few nodes are left, {Remedies.Rescue} creates a new cluster from the best data directory, even a "
        + "damaged one";

    /// <summary>Which lost data prevents an election; null if none is known to.</summary>
    /// <param name="hasLostData">Whether this replica has no view because it lost its data.</param>
    public string? WhyNoSequencer(bool hasLostData) => Current(_lostWrites) ?? (hasLostData
        ? "this node lost its data and is waiting for a node that has the data of "
            + (log.Cluster == Guid.Empty ? "its cluster" : PeerIdentity.Describe(log.Cluster))
            + $"; it will not help to create a new cluster. {RescueHint}"
        : null);

    /// <summary>What the view that this node leads waits for; null if it commits.</summary>
    public WriteWait? WaitOfSequencer(SequencerOutput.Status status, bool isDiskStalled) =>
        isDiskStalled ? new($"writes wait for the disk of {context.Self.Node}")
        : status.StalledDisks is { } disks ? new(disks)
        : null;

    /// <summary>What the election waits for; null if a sequencer is heard, or nothing is known yet.</summary>
    public WriteWait? WaitOfElection(TimeSpan now, bool continuesTenure)
    {
        var (silence, lease) = (now - timer.LastHeartbeat, context.Options.Lease);
        if (silence <= lease / 2) return null;
        if (delay.SlowDisks is { Length: > 0 } slow && (continuesTenure || silence >= log.LeaseTime))
            return new($"the election waits for the disk of {string.Join(", ", slow)}");
        if (silence < log.LeaseTime && !continuesTenure && !timer.HasLostSequencer)
            return new($"the election waits for the timeout of {log.View.Sequencer}", log.LeaseTime - silence);
        var isLate = Times.Min(silence, now - context.StartedAt) > ReportAfterLeases * lease;
        return isLate && Current(_noQuorum) is { } noQuorum ? new(noQuorum) : null;
    }

    /// <summary>Logs each cause of a wait that lasts longer than an election.</summary>
    public void Tick(WriteWait? wait)
    {
        _warning = wait is null ? null : _warning ?? (context.Now + 2 * context.Options.Lease, null);
        if (_warning is not var (dueAt, logged) || context.Now < dueAt || logged == wait!.Cause) return;
        _warning = (context.Now + 10 * context.Options.Lease, wait.Cause);
        context.Log(LogEvents.WritesWaiting, $"{context.Self} takes no writes: {wait}");
    }

    /// <summary>A canvass or a campaign has found no majority of this view.</summary>
    public void NoteNoQuorum(View view, HashSet<MemberId> responded, HashSet<MemberId> wouldPromise)
    {
        if (!log.HasView) return;
        var lacksPrevious = view.IsJoint && View.IsMajority(view.Members, wouldPromise.Contains);
        var members = lacksPrevious ? view.Roster!.Previous : view.Members;
        if (members.All(wouldPromise.Contains)) return;
        bool IsReplaced(MemberId member) => !responded.Contains(member) && responded.Any(r => r.Node == member.Node);
        var reasons = members.Where(member => !wouldPromise.Contains(member)).Select(member =>
            responded.Contains(member) ? $"{member.Node} does not vote for this node"
            : IsReplaced(member) ? $"{member.Node} has lost or replaced its data directory"
            : $"{member.Node} is not responding");
        // A replaced data directory does not come back by itself.
        var remedy = members.Count(member => !IsReplaced(member)) > members.Length / 2 ? "" : $". {RescueHint}";
        var whose = lacksPrevious ? " of the previous members, which an unfinished membership change needs" : "";
        _noQuorum = ($"no quorum{whose}: {string.Join(", ", reasons)}{remedy}", log.View.Epoch);
    }

    /// <summary>R11: a campaign has failed, possibly because too many members have lost committed writes.</summary>
    public void NoteFailedCampaign(Campaign campaign)
    {
        if (campaign.IsSynchronizing) _noQuorum = ("the election waits for a member to catch up", log.View.Epoch);
        if (campaign is { Base: null, Newest: { IsJoint: true } joint })
            NoteNoQuorum(joint, [.. campaign.Promises.Keys], [.. campaign.Promises.Keys]);
        if (campaign.Base is not null || campaign.LostData.Count == 0) return;
        var members = campaign.LostData.OrderBy(member => member.Node.Name, StringComparer.Ordinal)
            .Select(member => $"{member.Node} has them only up to {campaign.Promises[member].Contiguous}");
        Note(
            ref _lostWrites, LogEvents.CommittedWritesMissing,
            $"no sequencer can be elected: writes up to uid {campaign.Committed} were committed, but "
            + $"{string.Join(", ", members)}. Such a data directory is an older copy or has lost files. Restore the "
            + "missing files, or start the other nodes. Otherwise, `recoverkv dump --stale --node NODE"
            + $"{Remedies.SpaceArgument}` saves the data of a node, and {Remedies.Rescue} creates a new cluster from "
            + "the best data directory");
    }

    /// <summary>R11: a peer has a different view for the same epoch.</summary>
    public void NoteOtherHistory(MemberId peer, Epoch epoch) => Note(
        ref _otherHistory, LogEvents.HistoriesDiffer,
        $"{peer.Node} and this node have different writes for epoch {epoch}: a majority of the data directories was "
        + $"replaced by older copies. This node has uids up to {log.Contiguous}. Save the data of both with `recoverkv "
        + $"dump --stale --node NODE{Remedies.SpaceArgument}` before you make either one start over");

    /// <summary>R11: the replicas' digests differ, and no majority agrees.</summary>
    public void NoteDigestsDiffer(string text)
    {
        if (Current(_digestsDiffer) is null) context.Log(LogEvents.DigestsDiffer, $"{context.Self}: {text}");
        _digestsDiffer = (text, log.View.Epoch);
    }

    private void Note(ref (string Text, Epoch View)? note, LogEventType type, string text)
    {
        if (Current(note) != text) context.Log(type, $"{context.Self}: {text}");
        note = (text, log.View.Epoch);
    }

    private string? Current((string Text, Epoch View)? note) => note?.View == log.View.Epoch ? note?.Text : null;
}
