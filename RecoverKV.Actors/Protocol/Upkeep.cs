using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

// R13 Upkeep: what the sequencer adds to the log by itself: that leases were not kept alive, and that old history is
// given up. It proposes, the log decides: no replica looks at a clock for it.
public sealed partial class ReplicaCore
{
    // Many more end together only when the store was out of service.
    private const int MostLeasesEnded = 1024;

    // When full, history is cut so far that it need not be cut at once again.
    private const int CutToPercent = 75;
    private static readonly TimeSpan CompactAgain = TimeSpan.FromSeconds(1);

    private readonly LeaseTimes _leaseTimes;

    // Which revision there was when, a few for each time that history is kept.
    private const int MarksOfHistory = 8;
    private readonly Queue<(TimeSpan At, long Revision)> _historyMarks = new();
    private (TimeSpan At, long Revision) _compacting;
    private long _upkeeps;

    // A tenure that goes on counts on; if another view was between, its sequencer has answered keep-alives.
    private void BeginUpkeep(Leading leading, Campaign campaign)
    {
        AbandonClockEntry(Uid.Zero);
        if (campaign.Former is { } former && campaign.Base?.Epoch == former.View.Epoch
            || Mutated(Mutations.LeaseTimesKept))
        {
            _leaseTimes.GoOn();
            return;
        }

        _leaseTimes.Begin(leading.OpensAt);
        _clockWriter.Begin();
        _historyMarks.Clear();
    }

    private void UpkeepTick(Leading leading)
    {
        if (_leavingSince is not null || OlderMember(leading) is not null) return;
        var due = _leaseTimes.Due(_now, MostLeasesEnded);
        if (due.Count > 0) Propose(leading, new EndLeases(due));
        if (Mutated(Mutations.EndingKeptAlive))
            foreach (var (id, _) in due) _state.Leases.Find(id)!.IsEnding = false;
        var revision = _state.Revision;
        var interval = _options.HistoryTime / MarksOfHistory;
        if (_historyMarks.Count == 0 || _now - _historyMarks.Last().At >= interval)
            _historyMarks.Enqueue((_now, revision));
        if (_state.LacksPast && _state.Applied >= _view.FirstUid.Previous && _now >= _compacting.At)
        {
            // Until then there is no command that could read it.
            _compacting = (_now + CompactAgain, revision);
            Propose(leading, new Compact(revision));
        }

        CompactLargeLastRevision(leading);
        var to = HistoryFrom(leading);
        if (to <= _state.Compacted || _now < _compacting.At && to <= _compacting.Revision) return;
        _compacting = (_now + CompactAgain, to);
        if (Mutated(Mutations.CompactedOutOfOrder)) _state.Compact(to);
        Propose(leading, new Compact(to));
    }

    // The first revision that is to be kept.
    private long HistoryFrom(Leading leading)
    {
        var to = _state.Compacted;
        while (_historyMarks.TryPeek(out var mark) && _now - mark.At >= _options.HistoryTime)
        {
            to = Math.Max(to, mark.Revision);
            if (_historyMarks.Count == 1) break;
            _historyMarks.Dequeue();
        }

        var history = _state.History;
        var isFull = IsDiskFull
            || leading.Followers.Values.Any(f => f.Lacks.HasFlag(Lack.Disk) && _view.IsInSync(f.Member));
        if (isFull) to = _state.Revision;
        else if (history.KeptBytes > _options.HistoryBytes)
            to = Math.Max(to, history.RevisionWithin(_options.HistoryBytes / 100 * CutToPercent));
        return history.KeptBytes == 0 ? _state.Compacted : Math.Min(to, _state.Revision);
    }

    private void Propose(Leading leading, Command command)
    {
        Enqueue(leading, WriteRequestCodec.Create(KeyValueState.OfSequencer, ++_upkeeps, 0, [], command: command));
        Number(leading);
    }

    /// <summary>Which in-sync member runs a build that does not know all that requests may say; null if none does, as
    /// far as is known. Until all members have the new build, the store does what the old one can.</summary>
    private string? OlderMember(Leading leading)
    {
        foreach (var follower in leading.Followers.Values)
        {
            if (follower.Member != _self && follower.Version < Header.CommandsVersion
                && _view.IsInSync(follower.Member))
                return $"{follower.Member.Node} runs an older version that does not support this request; upgrade it "
                    + "first";
        }

        return null;
    }

    /// <summary>R13: a client asks about leases, or keeps them alive. Only who surely leads answers, and knows all that
    /// was granted.</summary>
    public void Ask(TimeSpan now, ICaller caller, LeaseRequest request)
    {
        if (_stopped) return;
        _now = now;
        var canAnswer = CanAnswer(request);
        // A keep-alive that has to wait for a large deletion still counts, because the lease's time keeps running.
        if (!canAnswer && _leading is not null && _state.Applied < _applyTo) TryRenew(request);
        if (canAnswer && !TryRenew(request)) Hold(caller, request);
        else Reply(caller, request, canAnswer);
        Settle();
    }

    private bool CanAnswer(LeaseRequest request) =>
        _leading is not null && (HasLease(_now) || Mutated(Mutations.KeepAliveWithoutLease))
        && _state.Applied >= _view.FirstUid.Previous && !WaitsForBacklog(request);

    // A client whose request is not answered sends it again.
    private void Reply(ICaller caller, LeaseRequest request, bool isAnswered) =>
        Effects.Add(new Effect.AnswerLeases(caller, new LeaseReply(
            request.Id, isAnswered ? ReadStatus.Done : ReadStatus.NotAlive, isAnswered ? Answer(request) : [])));

    // Leases must not expire because a large deletion delays their keep-alives. Those are answered at once, unless a
    // committed entry that is not applied yet grants or ends one of the leases.
    private bool WaitsForBacklog(LeaseRequest request)
    {
        if (_state.Applied == _applyTo) return false;
        if (request.Question != LeaseQuestion.KeepAlive) return true;
        var leases = request.Leases.ToHashSet();
        for (var uid = _state.Applied.Next; uid <= _applyTo; uid = uid.Next)
        {
            var concerns = _log[uid].Request.Command switch
            {
                GrantLease grant => leases.Contains(grant.Lease == 0 ? uid.Value : grant.Lease),
                RevokeLease revoke => leases.Contains(revoke.Lease),
                EndLeases ended => ended.Leases.Any(due => leases.Contains(due.Lease)),
                _ => false,
            };
            if (concerns) return true;
        }

        // The lease of a key with a TTL ends with any write of that key.
        return leases.Any(id => id < 0);
    }

    private LeaseState[] Answer(LeaseRequest request)
    {
        if (request.Question == LeaseQuestion.List)
        {
            var from = request.Leases.Count == 0 ? 1 : request.Leases[0];
            return [.. _state.Leases.From(from, Client.Contracts.ClientLimits.BatchItems).Select(l => StateOf(l, 0))];
        }

        var room = request.Question == LeaseQuestion.Show
            ? _options.AnswerBytes / Math.Max(1, request.Leases.Count)
            : 0;
        return
        [
            .. request.Leases.Select(id =>
                request.Question == LeaseQuestion.KeepAlive && !_leaseTimes.KeepAlive(_now, id)
                || _state.Leases.Find(id) is not { IsEnding: false } lease
                    ? new LeaseState(id, 0, 0, [])
                    : StateOf(lease, room)),
        ];
    }

    private LeaseState StateOf(Lease lease, long room) =>
        _state.StateOf(lease.Record.Id, (long)_leaseTimes.Left(lease).TotalMilliseconds, room);
}
