using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

// R3 Append: the sequencer numbers requests and sends them in batches; replicas journal them and acknowledge what is on
// disk. Answers wait for R4.
public sealed partial class ReplicaCore
{
    // The requests that wait to be numbered or committed, and the clients that wait for their answers, by the request's
    // own identity (R9): whatever entry carries it to commit, its answer finds them. Kept while this node leads or
    // campaigns to lead on.
    private readonly Dictionary<(long Session, long Number), Waiter> _waiters = [];
    private long _waiterBytes;
    private long _waiterRoom;

    // Without a caller: an earlier tenure's entry carries the request, and nobody has asked this node for its answer.
    private readonly record struct Waiter(ICaller? Caller, WriteRequest Request, long Room);

    /// <summary>R3, R9: writes of a client, in the order of its calls. Every one is answered, at some time, unless this
    /// replica stops.</summary>
    public void Submit(TimeSpan now, ICaller caller, IReadOnlyList<WriteRequest> requests)
    {
        if (_stopped) return;
        _now = now;
        foreach (var request in requests.Items())
        {
            var invalid = _state.Check(request);
            if (invalid is not null) AnswerWrite(caller, request, WriteStatus.Invalid, invalid);
            else if (!LeadsOn || _leavingSince is not null) AnswerWrite(caller, request, WriteStatus.NotSequencer);
            else if (_leading is not null && _state.Answered(request, _options.AnswerBytes) is { } answer)
                // A retry of what is done. It is not logged again, and hence no use of its session.
                Effects.Add(new Effect.AnswerWrite(caller, answer));
            else if (_waiters.TryGetValue((request.Session, request.Number), out var waiter))
                // A retry of a request that is under way only changes who gets the answer.
                HandOver(waiter, caller);
            else if (request.NeedsNewBuild && (_leading is null || _state.LacksPast))
                // Who is in the next view is not known yet; or the log has still to say where history begins.
                AnswerWrite(caller, request, WriteStatus.Busy);
            else if (request.NeedsNewBuild && OlderMember(_leading!) is { } older)
                AnswerWrite(caller, request, WriteStatus.Busy, older);
            else if (Refusal(_state.RoomFor(request)) is var (status, reason))
                AnswerWrite(caller, request, status, reason);
            else if (Blocked is { } why) AnswerWrite(caller, request, WriteStatus.Busy, why);
            else if (IsBusy || HasItsShare(caller.Share)) AnswerWrite(caller, request, WriteStatus.Busy);
            else
            {
                AddWaiter(caller, request);
                if (_leading is not null) Enqueue(_leading, request);
            }
        }

        if (_leading is not null) Number(_leading);
        Settle();
    }

    // This node leads, or campaigns to lead on: what waits is numbered once the next view is active.
    private bool LeadsOn => _leading is not null || _campaign?.Former is not null;

    // Also while no view is active in which they could be numbered.
    private bool IsBusy =>
        _waiters.Count >= 2 * _options.WaitingRequests || _waiterBytes > 2 * _options.WaitingBytes
        || (_leading is { } leading
            && (leading.Waiting.Count >= _options.WaitingRequests || leading.WaitingBytes > _options.WaitingBytes));

    private bool HasItsShare(Share share) =>
        share.Writes >= Share.Of(_options.WaitingRequests) || share.WriteBytes > Share.Of(_options.WaitingBytes);

    private void AddWaiter(ICaller? caller, WriteRequest request)
    {
        var room = _state.RoomFor(request);
        if (!_waiters.TryAdd((request.Session, request.Number), new Waiter(caller, request, room))) return;
        _waiterBytes += request.Encoded.Length;
        _waiterRoom += room;
        Count(caller, request, 1);
    }

    private ICaller? RemoveWaiter(WriteRequest request)
    {
        if (_waiters.Count == 0 || !_waiters.Remove((request.Session, request.Number), out var waiter)) return null;
        _waiterBytes -= waiter.Request.Encoded.Length;
        _waiterRoom -= waiter.Room;
        Count(waiter.Caller, waiter.Request, -1);
        return waiter.Caller;
    }

    private void HandOver(Waiter waiter, ICaller to)
    {
        Count(waiter.Caller, waiter.Request, -1);
        Count(to, waiter.Request, 1);
        _waiters[(waiter.Request.Session, waiter.Request.Number)] = waiter with { Caller = to };
    }

    private static void Count(ICaller? caller, WriteRequest request, int sign)
    {
        if (caller is null) return;
        caller.Share.Writes += sign;
        caller.Share.WriteBytes += sign * request.Encoded.Length;
    }

    private static void Enqueue(Leading leading, WriteRequest request)
    {
        leading.Waiting.Enqueue(request);
        leading.WaitingBytes += request.Encoded.Length;
    }

    private void AnswerWrite(ICaller caller, WriteRequest request, WriteStatus status, string? text = null) =>
        Effects.Add(new Effect.AnswerWrite(
            caller, new WriteAnswer(request.Session, request.Number, status, 0, [], text)));

    // Whether another batch may go now: at once while none is under way, else when it has at least half as many
    // requests as those. So batches grow with the load, each costs every replica a disk write, and without load nothing
    // waits.
    private bool MayNumber(Leading leading)
    {
        var waiting = leading.Waiting.Count;
        if (waiting == 0 || leading.InFlight.Count >= _options.BatchesInFlight) return false;
        var next = Math.Max(leading.Waiting.Peek().Encoded.Length, Math.Min(leading.WaitingBytes, _options.BatchBytes));
        if (leading.InFlight.Count > 0
            && leading.FlightBytes + next > (long)_options.BatchBytes * _options.BatchesInFlight)
            return false;
        var underWay = leading.NextUid.Previous - _knownCommitted;
        return leading.InFlight.Count == 0 || 2L * waiting >= underWay
            || waiting >= _options.BatchRequests || leading.WaitingBytes >= _options.BatchBytes;
    }

    private void Number(Leading leading)
    {
        while (MayNumber(leading))
        {
            var requests = new List<WriteRequest>(Math.Min(leading.Waiting.Count, _options.BatchRequests));
            long bytes = 0, before = leading.FlightBytes;
            while (requests.Count < _options.BatchRequests && leading.Waiting.TryPeek(out var next))
            {
                bytes += next.Encoded.Length;
                if (requests.Count > 0 && bytes > _options.BatchBytes) break;
                requests.Add(leading.Waiting.Dequeue());
                leading.WaitingBytes -= next.Encoded.Length;
                leading.FlightBytes += next.Encoded.Length;
            }

            var batch = new Batch(_view.Epoch, leading.NextUid, requests);
            foreach (var follower in leading.Followers.Values)
                if (follower.Contiguous >= leading.NextUid.Previous) follower.ProgressAt = _now;
            leading.NextUid = batch.Last.Next;
            leading.InFlight.Enqueue((batch.Last, leading.FlightBytes - before));
            _log.Append(batch, Journal(new EntriesAppended(batch, _knownCommitted)));
            var append = new Append(_view.Epoch, batch, _knownCommitted);
            foreach (var follower in leading.Followers.Values)
                if (follower.Member != _self && (!follower.Left || _view.IsInSync(follower.Member)))
                    Send(follower.Member.Node, append);
        }
    }

    private void OnAppend(Append message)
    {
        if (HasRoomFor(message.Batch)) AppendLacking(message.Batch);
        LearnCommitted(message.Committed);
        Acknowledge();
    }

    // A replica that is far behind, or whose disk is, lets the tail pass: it is healed in order. An in-sync member
    // takes everything: nothing commits without it, which bounds what is sent to it.
    private bool HasRoomFor(Batch batch) =>
        _view.IsInSync(_self)
        || (batch.First - _log.Held.Contiguous < TailWindow && _facts - _persisted < UnsyncedFacts
            && _log.BytesInMemory < _options.LogBytesInMemory + TailBytes);

    private const long TailWindow = 64 * 1024;
    private const long TailBytes = 256L * 1024 * 1024;

    // Appends what is not held yet, each run of uids as one fact.
    private bool AppendLacking(Batch batch, Func<Uid, bool>? take = null)
    {
        var any = false;
        foreach (var part in _log.Lacking(batch, take))
        {
            _log.Append(part, Journal(new EntriesAppended(part, _knownCommitted)));
            any = true;
        }

        return any;
    }

    // What this replica may vouch for: on disk, without a gap, and part of the accepted view's log. Dropped entries
    // left the durable set when they were dropped, whether or not their drop is on disk.
    private Uid AcknowledgedUid =>
        Mutated(Mutations.AcknowledgeBeforeDurable) ? _log.Held.Contiguous
        : Mutated(Mutations.OrphanAcknowledged) && _persisted < _orphans.Fact ? _orphans.Contiguous
        : _log.Durable.Contiguous;

    private void Acknowledge()
    {
        var epoch = _view.Epoch;
        // While the disk hangs batches go on to come, and none is taken: what is to be said then is to be said once.
        if (_persisted < _facts && _acknowledges == (epoch, _facts)) return;
        _acknowledges = (epoch, _facts);
        WhenDurable(() => Acknowledge(epoch));
    }

    // In the name of the view that took the entries only: a later one may not be on disk itself.
    private void Acknowledge(Epoch epoch)
    {
        if (_view.Epoch != epoch || _promised.Epoch != epoch || _leading is not null) return;
        Send(_view.Sequencer, new Appended(_view.Epoch, AcknowledgedUid, _log.Durable.Highest));
    }

    private void OnAppended(MemberId from, Appended message)
    {
        if (_leading is not null && message.Epoch == _view.Epoch)
            Acknowledged(_leading, from, message.Contiguous, message.Highest);
    }

    private void Acknowledged(Leading leading, MemberId from, Uid contiguous, Uid highest)
    {
        if (!leading.Followers.TryGetValue(from, out var follower))
        {
            // A disk that was made anew again and again: only its last incarnation may still come in.
            foreach (var older in leading.Followers.Keys
                .Where(m => m.Node == from.Node && !_view.HasMember(m)).ToArray())
                leading.Followers.Remove(older);
            leading.Followers.Add(from, follower = new Follower(from) { ProgressAt = _now });
        }

        follower.HeardAt = _now;
        if (contiguous > follower.Contiguous) (follower.ProgressAt, follower.Resent) = (_now, 0);
        follower.Contiguous = Uid.Max(follower.Contiguous, contiguous);
        follower.Highest = Uid.Max(follower.Highest, highest);
        AdvanceCommitted(leading);
    }

    private void SelfAppended(Leading leading) =>
        Acknowledged(leading, _self, AcknowledgedUid, _log.Durable.Highest);

    // Bytes per millisecond that a link carries at least; less is found out by doubling the patience.
    private const int LeastRate = 1024;
    private const int MostDoublings = 4;

    // Sends again what an in-sync member does not acknowledge. Beyond the committed uid nobody else may (R6).
    private void Resend(Leading leading, Follower follower)
    {
        var last = leading.NextUid.Previous;
        if (follower.Contiguous >= last) return;
        // What is only under way, over a thin link, is not sent once more: that would make it later still.
        var underWay = TimeSpan.FromMilliseconds((leading.FlightBytes << follower.Resent) / LeastRate);
        if (_now - follower.ResentAt < _options.ResendInterval + underWay) return;
        var hasGap = follower.Highest > follower.Contiguous;
        if (_now - follower.ProgressAt < (hasGap ? underWay : _options.ResendInterval + underWay)) return;
        follower.ResentAt = _now;
        follower.Resent = Math.Min(follower.Resent + 1, MostDoublings);
        var missing = new UidRange(follower.Contiguous.Next, last);
        if (missing.First < _log.MemoryFrom) return;
        foreach (var batch in _log.Read(missing, _options.FetchEntries, _options.FetchBytes))
            Send(follower.Member.Node, new Append(_view.Epoch, batch, _knownCommitted));
    }
}
