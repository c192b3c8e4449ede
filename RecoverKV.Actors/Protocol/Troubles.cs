namespace RecoverKV.Actors.Protocol;

// What keeps a replica from its work, and who is told: the operator by its status, whoever waits by the answer.
public sealed partial class ReplicaCore
{
    private string? _diskTrouble;

    // What was found out under an accepted view; another view makes it old.
    private (string Text, Epoch View)? _otherHistory, _amnesia, _noMajority, _differs;

    /// <summary>Why this replica does not do what it should, in one line for the operator; null if it does, or if there
    /// is nothing to tell.</summary>
    private string? Trouble(TimeSpan now)
    {
        if (_lost is not null) return _lost;
        if (_diskTrouble is not null) return $"its disk is not accepting writes: {_diskTrouble}";
        if (Current(_otherHistory) is { } other) return other;
        if (Current(_differs) is { } differs) return differs;
        if (KnownSequencer(now) is not null) return null;
        if (Current(_amnesia) is { } amnesia) return amnesia;
        if (BeginsNoStore(_view.Epoch))
            return $"this node lost its data and is waiting for a node that has the data of {Store(Cluster)}; it will "
                + $"not help to create a new cluster. {Rescuing}";
        var since = _lastHeartbeat > _startedAt ? _lastHeartbeat : _startedAt;
        return now - since > PatienceInLeases * Lease ? Current(_noMajority) : null;
    }

    // An election takes about one.
    private const int PatienceInLeases = 4;

    private string? Current((string Text, Epoch View)? note) => note is { } n && n.View == _view.Epoch ? n.Text : null;

    /// <summary>The journal waits for a disk that takes nothing, or does so no longer. What is to be journalled is not
    /// lost; but this replica votes for nobody meanwhile, and takes no new writes.</summary>
    /// <param name="now">The local clock.</param>
    /// <param name="what">What is wrong, in a few words; null if nothing any more.</param>
    public void DiskTrouble(TimeSpan now, string? what)
    {
        if (_stopped) return;
        _now = now;
        _diskTrouble = what;
        if (_leading is not null) RefuseWhatWaits(_leading);
        Settle();
    }

    /// <summary>Why its journal waits for the disk, in a few words; null if it does not.</summary>
    internal string? JournalTrouble => _diskTrouble;

    // Why no write can commit for now, if disks are the reason.
    private string? Blocked => _diskTrouble is not null
        ? $"the disk of the sequencer, {_self.Node}, is not accepting writes: {_diskTrouble}"
        : _leading?.Blocked;

    // What has no uid yet need not wait for the disks, as whoever sent it can be told that it was not taken.
    private void RefuseWhatWaits(Leading leading)
    {
        leading.Blocked = StalledWithoutRemedy(leading);
        if (Blocked is not { } why) return;
        while (leading.Waiting.TryDequeue(out var request))
        {
            if (RemoveWaiter(request) is { } caller)
                AnswerWrite(caller, request, Client.Contracts.WriteStatus.Busy, why);
        }

        leading.WaitingBytes = 0;
        AbandonClockEntry(leading.NextUid);
    }

    // In-sync members whose disks take nothing, where no majority is left without them (R8).
    private string? StalledWithoutRemedy(Leading leading)
    {
        var inSync = leading.Followers.Values.Where(f => _view.IsInSync(f.Member)).ToArray();
        if (IsMajority(inSync.Count(f => !IsSilent(f)), _view.Majority)) return null;
        var stalled = inSync.Where(f => !f.Left && _now - f.HeardAt <= _options.SilenceLimit && IsStalled(f)).ToArray();
        return stalled.Length == 0 ? null
            : $"the disks of {string.Join(", ", stalled.Select(f => f.Member.Node))} are not accepting writes";
    }

    // A sequencer whose disk takes nothing makes room only for a majority whose disks took what its own did not: as
    // long as it leads, reads are served.
    private bool OthersCanGoOn(Leading leading) => IsMajority(
        leading.Followers.Values.Count(f => f.Member != _self && _view.HasMember(f.Member) && !IsSilent(f)
            && f.Contiguous >= leading.NextUid.Previous),
        _view.Majority);

    // R11: whose disk was lost helps nobody to a first view, for there was one.
    private bool BeginsNoStore(Epoch candidatesView) =>
        (_options.IsSuccessor || Cluster != Guid.Empty) && _view.Epoch == Epoch.Zero && candidatesView == Epoch.Zero;

    private const string Rescuing =
        "If too few nodes are left, `recoverkv rescue` creates a new cluster from the best data directory, even a "
        + "damaged one";

    private void NoteVainCanvass(Canvassing canvass)
    {
        if (_leading is not null || _view.Epoch == Epoch.Zero) return;
        var reasons = _view.Members.Where(m => !canvass.Would.Contains(m)).Select(m =>
            canvass.Answered.Contains(m) ? $"{m.Node} does not vote for this node"
            : canvass.Answered.Any(a => a.Node == m.Node) ? $"{m.Node} has lost or replaced its data directory"
            : $"{m.Node} is not responding");
        // Whoever has another disk will not have the former one again by itself.
        var lost = _view.Members.Count(
            m => !canvass.Answered.Contains(m) && canvass.Answered.Any(a => a.Node == m.Node));
        var remedy = IsMajority(_view.Members.Length - lost, _view.Majority) ? "" : $". {Rescuing}";
        _noMajority = ($"no quorum: {string.Join(", ", reasons)}{remedy}", _view.Epoch);
    }

    // R11: promisers that lost what is known to be committed, and no healthy majority with a donor without them.
    private void NoteVainCampaign(Campaign campaign)
    {
        if (campaign.Base is not null || campaign.Amnesiacs.Count == 0) return;
        var lost = campaign.Amnesiacs.OrderBy(m => m.Node.Name, StringComparer.Ordinal)
            .Select(m => $"{m.Node} has them only up to {campaign.Promises[m].Contiguous}");
        var text = $"no sequencer can be elected: writes up to uid {Vouched(campaign)} were committed, but "
            + $"{string.Join(", ", lost)}. Such a data directory is an older copy or has lost files. Restore the "
            + "missing files, or start the other nodes. Otherwise, `recoverkv dump --stale --node NODE` saves the data "
            + "of a node, and `recoverkv rescue` creates a new cluster from the best data directory";
        if (Current(_amnesia) != text) Notice($"{_self}: {text}");
        _amnesia = (text, _view.Epoch);
    }

    // One epoch has one view, and what was committed before a view is part of it. Where that does not hold, a majority
    // of the disks went back to older copies and made the epoch once more.
    private void NoteOtherHistory(MemberId from, Epoch epoch)
    {
        var text = $"{from.Node} and this node have different writes for epoch {epoch}: a majority of the data "
            + $"directories was replaced by older copies. This node has uids up to {Contiguous}. Save the data of both "
            + "with `recoverkv dump --stale --node NODE` before you make either one start over";
        if (Current(_otherHistory) != text) Notice($"{_self}: {text}");
        _otherHistory = (text, _view.Epoch);
    }

    private bool Contradicts(View view)
    {
        if (Mutated(Mutations.AmnesiaTrusted)) return false;
        if (view.Epoch == _view.Epoch) return view.DiffersFrom(_view);
        return view.Epoch > _view.Epoch
            && (view.FirstUid <= _toldByView || Disagree(_view, view) || Disagree(view, _view));
    }

    // About the epoch of something committed; of the time before its history begins a view says nothing.
    private bool Disagree(View one, View other) => one.History.Any(t =>
        t.FirstUid <= _toldByView && other.History.Length > 0 && t.FirstUid >= other.History[0].FirstUid
        && other.EpochAt(t.FirstUid) != t.Epoch);
}
