using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Writes;

/// <summary>What the answers of nodes do to open writes (R9).</summary>
internal sealed partial class WritePipeline
{
    // What keeps the store from taking writes, as the sequencer said last.
    private string? _whyRefused;

    /// <summary>Answers came. A view that came with them has been offered to the map already.</summary>
    internal void Receive(WriteReplies replies, NodeRoute? from)
    {
        var ended = new List<(PendingWrite Write, WriteAnswer Answer)>(replies.Answers.Count);
        bool coalescer;
        lock (_gate)
        {
            var now = _clock();
            bool busy = false, silent = false, redirected = false;
            foreach (var answer in replies.Answers.Items())
            {
                if (Find(answer) is not { } write) continue;
                _inFlight.Land(write.InFlightBatch);
                // A node's word about an older copy does not tell where the newer one is.
                var older = from is not null && from != write.SentTo;
                switch (answer.Status)
                {
                    case WriteStatus.Busy or WriteStatus.OtherStore:
                        write.NotTaken();
                        _whyRefused = answer.Text;
                        if (older) break;
                        busy = true;
                        SendAgain(write);
                        break;
                    case WriteStatus.Full when write != _opening:
                        write.NotTaken();
                        if (older) break;
                        if (!write.MaybeTaken)
                        {
                            Release(write);
                            ended.Add((write, answer));
                            break;
                        }

                        // An older copy may have been taken when there was room.
                        (_whyRefused, busy) = (answer.Text, true);
                        SendAgain(write);
                        break;
                    case WriteStatus.NotSequencer:
                        write.LostSight();
                        if (older) break;
                        if (_map.Table?.Sequencer is { } sequencer && sequencer != write.SentTo) redirected = true;
                        else silent = true;
                        SendAgain(write);
                        break;
                    case WriteStatus.SessionUnknown when write.Session is not null:
                        SessionLost(write);
                        break;
                    case WriteStatus.Invalid when answer.Error == AccessError.PermissionDenied
                        && write is { MayOmitPrevious: true, IsSureOfCopies: true }:
                        write.ReturnPrevious = false;
                        BackToWaiting(write);
                        break;
                    default:
                        if (write.UnderWay) _window.Answered(write.Bytes, write.SentAt, now);
                        if (write == _opening) busy |= !Opened(answer);
                        else Release(write);
                        ended.Add((write, answer));
                        break;
                }
            }

            if (ended.Count > 0) (_refusals, _whyRefused) = (0, null);
            if (busy || silent || redirected) Refused(atOnce: !busy && !silent);
            if (silent) _map.WantView();
            coalescer = _coalescer.Expect(ended.Count);
        }

        foreach (var (write, answer) in ended) End(write, answer);
        if (_released is { } released && replies.Answers.Any(IsOfRelease)) released.TrySetResult();
        if (coalescer) _coalescer.Begin();
        Send();
    }

    private bool IsOfRelease(WriteAnswer answer) =>
        answer.Session == _closedSession?.Id && answer.Number == _closedSession.Next;

    /// <summary>The answer names the request; a late or repeated answer finds none.</summary>
    private PendingWrite? Find(WriteAnswer answer)
    {
        if (_callerNumbered.TryGetValue((answer.Session, answer.Number), out var write)) return write;
        if (answer.Session == 0) return _opening?.Number == answer.Number ? _opening : null;
        return _sessions.TryGetValue(answer.Session, out var session) ? session.Find(answer.Number) : null;
    }

    /// <summary>The first redirection is followed at once; whatever repeats itself slows down.</summary>
    private void Refused(bool atOnce)
    {
        if (++_refusals == 1 && atOnce) return;
        _pauseUntil = _clock() + Timing.BackoffAfter(_refusals, _random);
    }

    /// <summary>False if it must be tried again.</summary>
    private bool Opened(WriteAnswer answer)
    {
        _opening = null;
        if (answer.Status == WriteStatus.Invalid)
        {
            // Nothing can be written; say it rather than ask for ever.
            while (_waiting.Take() is { } write)
                write.Fail(answer.Error != AccessError.None
                    ? Failure(answer)
                    : new NotDoneException($"The write was not applied: no session could be opened. {answer.Text}"));
            return true;
        }

        if (answer.Status != WriteStatus.Done || answer.Uid <= 0) return false;
        _session = new SessionWindow { Id = answer.Uid };
        _sessions[answer.Uid] = _session;
        return true;
    }

    private void End(PendingWrite write, WriteAnswer answer)
    {
        switch (answer.Status)
        {
            case WriteStatus.Done or WriteStatus.ConditionFailed:
                write.End(new WriteResult(
                    answer.Status == WriteStatus.Done, answer.Uid,
                    Detach.All(answer.Previous), answer.PreviousOmitted, answer.Revision)
                {
                    Transaction = Detach.Of(answer.Transaction),
                });
                break;
            case WriteStatus.Invalid when answer.Uid == 0 && !write.IsSureOfCopies:
                // Limits differ from node to node while they are changed: another one may have taken an earlier copy.
                write.GiveUp($"its retry was refused: {answer.Text}");
                break;
            default:
                write.Fail(Failure(answer));
                // Nobody awaits the request that opens a session.
                if (write is { Session: null, CallerNumber: null }) _ = write.Task.Exception;
                break;
        }
    }

    private RecoverKvException Failure(WriteAnswer answer) => WriteFailures.Of(
        Refusals.NeedsLogin(answer.Error) ? answer with { Text = _map.LoginFailure() ?? answer.Text } : answer);

    /// <summary>
    /// The session was evicted. A write of which just one copy was sent was not executed, and goes on under a new
    /// session; of two copies one may have been executed before the eviction.
    /// </summary>
    private void SessionLost(PendingWrite write)
    {
        if (write.Session == _session) _session = null;
        if (write.IsSureOfCopies)
        {
            BackToWaiting(write);
            return;
        }

        Release(write);
        write.Fail(new OutcomeUnknownException(
            "The outcome of the write is unknown: the client's session was evicted during a retry."));
    }
}
