using RecoverKV.Actors.Logs;

namespace RecoverKV.Actors.Protocol;

/// <summary>Keeps the explanations of why a replica is not in service, for the log and the status. Each one is valid
/// until another view is accepted. Nothing in the protocol depends on them. Not thread-safe.</summary>
internal sealed class Diagnostics(ProtocolContext context, ReplicaLog log, ElectionTimer timer)
{
    // An election takes about one lease time, so a missing quorum is reported only after a few.
    private const int ReportAfterLeases = 4;

    private const string RescueHint =
        "If too few nodes are left, `recoverkv rescue` creates a new cluster from the best data directory, even a "
        + "damaged one";

    private (string Text, Epoch View)? _otherHistory, _digestsDiffer, _lostWrites, _noQuorum;
    private TimeSpan _startedAt;

    /// <summary>How this replica's data disagrees with that of others; null if it is not known to.</summary>
    public string? Disagreement => Current(_otherHistory) ?? Current(_digestsDiffer);

    /// <summary>The replica starts.</summary>
    public void Start() => _startedAt = context.Now;

    /// <summary>Why there is no sequencer; null if nothing is known, or an election may still succeed.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="hasLostData">Whether this replica has no view because it lost its data.</param>
    public string? WhyNoSequencer(TimeSpan now, bool hasLostData)
    {
        if (Current(_lostWrites) is { } lostWrites) return lostWrites;
        if (hasLostData)
        {
            return "this node lost its data and is waiting for a node that has the data of "
                + $"{PeerIdentity.Describe(log.Cluster)}; it will not help to create a new cluster. {RescueHint}";
        }

        var silence = now - Times.Max(timer.LastHeartbeat, _startedAt);
        return silence > ReportAfterLeases * log.LeaseTime ? Current(_noQuorum) : null;
    }

    /// <summary>A canvass has found no majority.</summary>
    public void NoteFailedCanvass(HashSet<MemberId> responded, HashSet<MemberId> wouldPromise)
    {
        if (!log.HasView) return;
        var members = log.View.Members;
        bool IsReplaced(MemberId member) => !responded.Contains(member) && responded.Any(r => r.Node == member.Node);
        var reasons = members.Where(member => !wouldPromise.Contains(member)).Select(member =>
            responded.Contains(member) ? $"{member.Node} does not vote for this node"
            : IsReplaced(member) ? $"{member.Node} has lost or replaced its data directory"
            : $"{member.Node} is not responding");
        // A replaced data directory does not come back by itself.
        var remedy = members.Count(member => !IsReplaced(member)) >= log.View.Majority ? "" : $". {RescueHint}";
        _noQuorum = ($"no quorum: {string.Join(", ", reasons)}{remedy}", log.View.Epoch);
    }

    /// <summary>R11: a campaign has failed, possibly because too many members have lost committed writes.</summary>
    public void NoteFailedCampaign(Campaign campaign)
    {
        if (campaign.Base is not null || campaign.LostData.Count == 0) return;
        var members = campaign.LostData.OrderBy(member => member.Node.Name, StringComparer.Ordinal)
            .Select(member => $"{member.Node} has them only up to {campaign.Promises[member].Contiguous}");
        Note(
            ref _lostWrites, LogEvents.CommittedWritesMissing,
            $"no sequencer can be elected: writes up to uid {campaign.Committed} were committed, but "
            + $"{string.Join(", ", members)}. Such a data directory is an older copy or has lost files. Restore the "
            + "missing files, or start the other nodes. Otherwise, `recoverkv dump --stale --node NODE` saves the data "
            + "of a node, and `recoverkv rescue` creates a new cluster from the best data directory");
    }

    /// <summary>R11: a peer has a different view for the same epoch.</summary>
    public void NoteOtherHistory(MemberId peer, Epoch epoch) => Note(
        ref _otherHistory, LogEvents.HistoriesDiffer,
        $"{peer.Node} and this node have different writes for epoch {epoch}: a majority of the data directories was "
        + $"replaced by older copies. This node has uids up to {log.Contiguous}. Save the data of both with `recoverkv "
        + "dump --stale --node NODE` before you make either one start over");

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
