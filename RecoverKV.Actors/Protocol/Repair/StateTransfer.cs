using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol.Repair;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// R10: copies a peer's checkpoint, part by part, when no peer has the missing entries any more, or when this replica
/// is new. The copy is written beside this replica's own checkpoint, and replaces it once it is complete and verified.
/// Equal uids mean equal states, so a transfer can resume from another peer, except within the key history, whose
/// numbering differs between replicas. Not thread-safe.
/// </summary>
internal sealed class StateTransfer(
    ProtocolContext context, ServiceState service, IReplicaControl control, Journal journal, ReplicaLog log,
    Isolation isolation, FetchTracker fetches)
{
    /// <summary>A <see cref="StatePage"/> with this id asks whether a transfer has ended, and a
    /// <see cref="FetchState"/> replies that it has.</summary>
    public const long EndId = 0;

    /// <summary>After this many fetch timeouts without a part, the sender counts as gone. It may restart
    /// meanwhile.</summary>
    public const int PartTimeouts = 30;

    // The same for the first part.
    private const int FirstPartTimeouts = 10;

    // The same while an election waits for this replica, and has another donor.
    private const int ElectionTimeouts = 3;

    // The longest pause after a copy could not be written, in fetch timeouts.
    private const int MaxPauseTimeouts = 600;

    // A new replica prefers a checkpoint that covers this many times the entries that it has fetched.
    private const int PreferenceFactor = 4;

    private Transfer? _transfer;
    private TimeSpan _startedAt;

    // Whether it started without entries or with a partial copy, and has not been in sync or begun a transfer since.
    private bool _isNew;

    // The incomplete copy on disk, and its sender; no sender if an earlier process wrote it.
    private TakenState? _partial;
    private NodeId? _partialFrom;

    // The uid of a copy that was installed or has failed, until this replica has caught up.
    private Uid? _previous;

    private TimeSpan _notBefore = Times.Never;
    private int _pauseTimeouts = PartTimeouts;

    // The sender that has last given this replica up, and until when it asks for a pause.
    private (NodeId? Sender, TimeSpan Until) _givenUp = (null, Times.Never);

    /// <summary>Whether a checkpoint is being copied.</summary>
    public bool IsActive => _transfer is not null;

    /// <summary>How much of it is copied, from 0 to 1; null if none is being copied.</summary>
    public double? Share => _transfer?.Share;

    /// <summary>The gap that a complete copy fills; null if there is no such copy.</summary>
    public FilledGap? CopiedGap { get; private set; }

    /// <summary>The replica starts.</summary>
    public void Start() =>
        (_startedAt, _isNew) = (context.Now, log.Entries.Held.Contiguous == Uid.Zero || _partial is not null);

    /// <summary>An earlier process left an incomplete copy.</summary>
    public void Resume(TakenState partial) => _partial = partial;

    /// <summary>The replica starts from a copy that it has just installed.</summary>
    public void Installed() => _previous = log.Base.Applied;

    /// <summary>The progress or the failure of a transfer, for the status; null if there is neither.</summary>
    public string? Describe(TimeSpan now) =>
        _transfer?.Progress(now)
        ?? (!log.HasGap ? null
            : now < _notBefore ? "the state transfer from a peer could not be written to disk; retrying"
            : now < _givenUp.Until ? $"its link is too slow for the writes; {_givenUp.Sender} tries again later"
            : null);

    /// <summary>Whether fetching entries is pointless, because every peer has truncated them or does not respond, or
    /// because a new replica gets the state sooner as a copy. If so, a transfer begins when it can.</summary>
    /// <param name="peers">The peers that may be asked.</param>
    /// <param name="target">The last uid to fetch. Only a checkpoint up to it is known to be committed.</param>
    public bool IsNeeded(NodeId[] peers, Uid target)
    {
        Uid? CheckpointOf(NodeId peer) => fetches.CheckpointOf(context.Now, peer, log.Entries.Held.Contiguous);
        var others = peers.Where(peer => CheckpointOf(peer) is null).ToArray();
        if (others.Length == peers.Length) return false;
        var senders = peers.Where(peer => CheckpointOf(peer) <= target).ToArray();
        // Even then every peer is heard first, because it may have a newer checkpoint.
        var prefersCopy = _isNew
            && senders.Max(peer => CheckpointOf(peer)?.Value) / PreferenceFactor >= log.Entries.Held.Contiguous.Value;
        if (!others.All(peer => HasSentEntriesRecently(peer) ? prefersCopy : fetches.HasFailed(context.Now, peer)))
            return false;
        if (context.Now < Times.Max(_notBefore, _givenUp.Until) || senders.Length == 0) return true;
        // The slow link may have been that sender's.
        if (senders.Length > 1) senders = Array.FindAll(senders, peer => peer != _givenUp.Sender);
        var sender = senders.FirstOrDefault(peer => CheckpointOf(peer) == _partial?.At, senders.MaxBy(CheckpointOf));
        Begin(sender, CheckpointOf(sender)!.Value, isOptional: others.Any(HasSentEntriesRecently));
        return true;
    }

    /// <summary>A part has arrived. One part is written while the next ones are in flight.</summary>
    public void OnStatePage(NodeId from, StatePage message)
    {
        if (_transfer is not { IsGivenUp: false, Id: not 0 } transfer || from != transfer.Donor) return;
        if (message.Id != transfer.Id)
        {
            if (message.Id < 0) transfer.KeepEarly(message, context.Options);
            return;
        }

        isolation.Reached();
        (transfer.Id, transfer.SilentSince) = (0, context.Now);
        if (message.Chunk is not { } chunk)
        {
            context.Log(
                LogEvents.StateTransferAbandoned,
                $"{context.Self}: {from} no longer has the checkpoint at uid {transfer.At}");
            Abandon();
            return;
        }

        transfer.Enqueue(chunk, context.Options.FetchBytes);
        (transfer.Received, transfer.IsUrgent) = (chunk.Next, message.IsUrgent);
        fetches.Taken += chunk.Part.Bytes;
        fetches.FlowFrom(from).Delivered(transfer.Mark, context.Now, chunk.Part.Bytes);
        if (message.NextId < 0 && chunk.Next is not null) Expect(transfer, message.NextId, chunk.Next);
        Advance(transfer);
        if (transfer.Early.Remove(transfer.Id, out var next)) OnStatePage(from, next);
    }

    /// <summary>A peer asks whether it may stop keeping entries in its journal for this replica.</summary>
    /// <param name="from">The peer.</param>
    /// <param name="query">Its question.</param>
    /// <param name="knowsCommitted">Whether a sequencer has reported its commit point since the start.</param>
    public void OnEndQuery(NodeId from, StatePage query, bool knowsCommitted)
    {
        var hasCaughtUp = knowsCommitted && log.IsViewCurrent && !log.HasGap;
        if (hasCaughtUp) _previous = null;
        // The sender repeats its question, so the pause ends with it.
        if (query.Pauses) _givenUp = (from, context.Now + 3 * context.Timing.FetchTimeout);
        var reply = new FetchState(log.Promised.Epoch, EndId, Uid.Zero, null);
        if (_transfer is { } transfer ? transfer.Donor != from : hasCaughtUp || context.Now < _notBefore)
            context.Send(from, reply);
        else context.Send(from, reply with { At = log.Contiguous, Taken = fetches.Taken });
    }

    /// <summary>The host has written a part, or has failed to write or verify it.</summary>
    public void PartWritten(bool isWritten)
    {
        if (_transfer is not { Writing: { } chunk } transfer) return;
        transfer.Writing = null;
        if (transfer.IsGivenUp) _transfer = null;
        if (!isWritten)
        {
            (_transfer, _partial, _previous) = (null, null, transfer.At);
            _notBefore = context.Now + _pauseTimeouts * context.Options.FetchTimeout;
            _pauseTimeouts = Math.Min(2 * _pauseTimeouts, MaxPauseTimeouts);
            return;
        }

        transfer.SilentSince = context.Now;
        transfer.Keys += chunk.Part.KeyCount;
        transfer.Bytes += chunk.Part.Bytes;
        if (chunk.Next is null)
        {
            Finish(transfer);
            return;
        }

        transfer.After = chunk.Next;
        _partial = new TakenState(transfer.At, chunk.Next, transfer.Keys, transfer.Bytes);
        _partialFrom = transfer.Donor;
        if (!transfer.IsGivenUp) Advance(transfer);
    }

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        if ((_isNew || _previous is not null) && log.IsInSync) (_isNew, _previous) = (false, null);
        if (_transfer is null && log.Contiguous >= _partial?.At) Discard();
        if (_transfer is not { IsComplete: false, IsGivenUp: false } transfer) return;
        if (transfer.Id != 0 && fetches.IsArriving(transfer.Donor, transfer.Mark))
            transfer.SilentSince = transfer.SentAt = context.Now;
        var timeout = (transfer.AskedAfter is null ? FirstPartTimeouts : PartTimeouts) * context.Timing.FetchTimeout;
        if (log.Contiguous >= transfer.At || IsSlowDetour(transfer)) Abandon();
        // Without an open request, everything that has arrived waits for the disk.
        else if (transfer.Id == 0) return;
        else if (context.Now - transfer.SilentSince > timeout)
        {
            fetches.Failed(context.Now, transfer.Donor);
            Abandon();
        }
        else if (context.Now - transfer.SentAt > transfer.Wait)
        {
            transfer.Wait *= 2;
            SendRequest(transfer, parts: 1);
        }
    }

    /// <summary>An election needs this replica to match a donor. Nothing is served meanwhile, so a silent sender, which
    /// may be the failed sequencer, gets no time to restart, and a copy that failed is tried again soon.</summary>
    public void YieldTo(NodeId donor)
    {
        _notBefore = Times.Min(_notBefore, context.Now + context.Options.FetchTimeout);
        _givenUp.Until = Times.Never;
        if (_transfer is { Id: not 0 } transfer && transfer.Donor != donor
            && context.Now - transfer.SilentSince > ElectionTimeouts * context.Timing.FetchTimeout)
            Abandon();
    }

    /// <summary>Stops the transfer. The incomplete copy is kept, so that a later transfer can resume it.</summary>
    public void Abandon()
    {
        if (_transfer is not { IsComplete: false } transfer) return;
        if (transfer.Writing is null) _transfer = null;
        else transfer.IsGivenUp = true;
    }

    // The peer that has the entries may have a faster link than a sender with less than one response per timeout.
    private bool IsSlowDetour(Transfer transfer) => transfer.IsOptional
        && (context.Now - transfer.BegunAt) / context.Timing.FetchTimeout is > FirstPartTimeouts and var timeouts
        && transfer.Bytes / timeouts < (long)context.Options.FetchesInFlight * context.Options.FetchBytes;

    // A peer that has the entries may only be late, and waiting costs less than a transfer. After a start from a
    // checkpoint, which may have been a peer's, every peer counts as having just sent entries.
    private bool HasSentEntriesRecently(NodeId peer)
    {
        var sentAt = fetches.GaveAt(peer) ?? (log.Base.Applied > Uid.Zero ? _startedAt : null);
        return context.Now - sentAt <= FirstPartTimeouts * context.Timing.FetchTimeout;
    }

    private void Begin(NodeId sender, Uid at, bool isOptional)
    {
        _isNew = false;
        fetches.ForgetFetches();
        fetches.ForgetCheckpoints();
        var resumed = _partial?.At == at && (_partial.After.Kind != StateKind.History || _partialFrom == sender)
            ? _partial
            : null;
        _transfer = new Transfer
        {
            Donor = sender,
            At = at,
            BegunAt = context.Now,
            IsOptional = isOptional,
            SilentSince = context.Now,
            After = resumed?.After,
            Keys = resumed?.Keys ?? 0,
            Bytes = resumed?.Bytes ?? 0,
            Before = resumed,
        };
        context.Log(
            LogEvents.StateTransferStarted,
            $"{context.Self} needs uid {log.Entries.Held.Contiguous.Next}, which {sender} has truncated from its "
            + $"journal, and copies the state at uid {at} from {sender} "
            + $"instead{(resumed is null ? "" : ", resuming an earlier transfer")}");
        if (resumed is null && (_partial?.At ?? _previous) is { } lost)
        {
            var why = _partial is not null ? "no peer can continue its copy of"
                : log.Contiguous < lost ? "it could not store"
                : "no peer has the entries after";
            context.Log(
                LogEvents.StateTransferRestarted,
                $"{context.Self} restarts its state transfer from nothing, because {why} the state at uid {lost}");
        }

        RequestAfter(_transfer, _transfer.After);
    }

    // A request is repeated under the same id, so a response that takes longer than expected still counts.
    private void RequestAfter(Transfer transfer, StateCursor? after)
    {
        transfer.Early.Clear();
        Expect(transfer, fetches.NextId(), after);
        var flow = fetches.FlowFrom(transfer.Donor);
        transfer.Mark = flow.Mark(context.Now);
        SendRequest(transfer, flow.Responses);
    }

    private void Expect(Transfer transfer, long id, StateCursor? after) =>
        (transfer.Id, transfer.AskedAfter, transfer.Wait, transfer.SentAt) =
            (id, after, context.Timing.FetchTimeout, context.Now);

    private void SendRequest(Transfer transfer, int parts)
    {
        transfer.SentAt = context.Now;
        var request = new FetchState(log.Promised.Epoch, transfer.Id, transfer.At, transfer.AskedAfter);
        var bytes = fetches.FlowFrom(transfer.Donor).RequestBytes;
        context.Send(transfer.Donor, request with { More = parts - 1, MaxBytes = bytes, JoinsParts = true });
    }

    private void Advance(Transfer transfer)
    {
        if (transfer is { Writing: null, Ahead: [var chunk, ..] })
        {
            transfer.Ahead.RemoveAt(0);
            (transfer.Writing, transfer.Totals) = (chunk, chunk.Totals);
            context.Emit(new Effect.TakeState(transfer.At, transfer.After is null, chunk, transfer.IsUrgent));
        }

        if (transfer is { Id: 0, Received: { } after } && transfer.Ahead.Count < context.Options.FetchesInFlight)
            RequestAfter(transfer, after);
    }

    private void Finish(Transfer transfer)
    {
        // The missing entries may have arrived after all. The log then reaches beyond the copy, and may be truncated.
        if (log.Entries.Held.Contiguous >= transfer.At)
        {
            Discard();
            return;
        }

        if (transfer.IsGivenUp) return;
        transfer.IsComplete = true;
        CopiedGap = new FilledGap(new UidRange(log.Entries.Held.Contiguous.Next, transfer.At), [transfer.Donor]);
        var from = log.TransferBase(transfer.At);
        // As for its own checkpoint, the events that the base covers must be in the journal first. The replica then
        // restarts from the copy.
        journal.WhenDurable(() =>
        {
            if (service.IsHalted || service.DataLoss is not null) return;
            control.Halt();
            context.Emit(new Effect.InstallState(from, transfer.Totals!));
        });
    }

    private void Discard()
    {
        (_transfer, _partial) = (null, null);
        context.Emit(new Effect.DropState());
    }
}
