using RecoverKV.Actors.State;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol.Forwards;

/// <summary>
/// R17: takes the calls of this node's fronts to the sequencer. A write is sent again under the same number until this
/// replica applies it, the sequencer answers it, or its time is over. Not thread-safe.
/// </summary>
internal sealed class Forwarding
{
    private readonly ProtocolContext _context;
    private readonly ReplicaLog _log;
    private readonly IStateMachine _machine;
    private readonly SequencerRoute _route;
    private readonly WriteOutbox _outbox;
    private readonly ForwardedQuestions _questions;

    // Writes that the sequencer has answered, and that this replica has yet to apply.
    private readonly PriorityQueue<(OpenWrite Write, WriteAnswer Answer), long> _unapplied = new();
    private TimeSpan _sweptAt = Times.Never;
    private bool _hasLeft;

    public Forwarding(ProtocolContext context, ReplicaLog log, IStateMachine machine)
    {
        (_context, _log, _machine, _route) = (context, log, machine, new SequencerRoute(context, log));
        (_outbox, _questions) = (new WriteOutbox(context, log, _route), new ForwardedQuestions(context, log, _route));
    }

    public bool IsIdle => _outbox.Open.Count == 0 && _questions.IsIdle;

    /// <summary>Whether the log may have a write whose result is needed here.</summary>
    public bool AwaitsResults => _outbox.Numbered > 0;

    public void Submit(ReadOnlySpan<IFrontCall> calls)
    {
        foreach (var call in calls)
        {
            if (call is IFrontWrite write) _outbox.Add(write);
            else _questions.Ask((IFrontQuestion)call);
        }

        SendIfDue();
    }

    /// <summary>Sends the waiting writes, as this replica is about to acknowledge entries.</summary>
    public void Send() => _outbox.Send();

    /// <summary>A heartbeat of the accepted view. Its sequencer may lack what was sent in an earlier one.</summary>
    public void OnHeartbeat(Heartbeat heartbeat)
    {
        var (wasOpen, isFirst) = (_route.IsOpen, _route.Follow(heartbeat));
        _questions.OnHeartbeat(isFirst);
        if (!isFirst)
        {
            if (!wasOpen) Tick();
            return;
        }

        foreach (var write in _outbox.Open)
        {
            write.Writer.PausedUntil = Times.Never;
            if (write.Stage == WriteStage.InFlight) _outbox.Enqueue(write);
        }

        _outbox.Send();
    }

    public void OnReply(Forwarded reply)
    {
        if (reply.Message is LeaseReply leases) _questions.OnReply(leases);
        if (reply.Message is not WriteReplies writes) return;
        foreach (var answer in writes.Answers.Items())
            if (_outbox.Find(answer) is { } write && write.Writer.Principal == reply.Principal) OnAnswer(write, answer);
        SendIfDue();
    }

    /// <summary>This replica has applied entries, with these results if it <see cref="AwaitsResults"/>.</summary>
    public void Applied(List<AppliedWrite>? results)
    {
        for (var i = 0; i < results?.Count && AwaitsResults; i++)
        {
            // R16: a caller that names the session of another principal must not get that one's result.
            var (request, answer) = results[i];
            if (ForwardedWrites.IsSameEverywhere(answer) && _outbox.Find(answer) is { } write
                && (request.Principal is null || request.Principal == write.Writer.Principal))
                End(write, answer);
        }

        while (_unapplied.TryPeek(out var first, out var uid) && (uid <= _machine.Applied.Value || _hasLeft))
            End(_unapplied.Dequeue().Write, first.Answer);
        SendIfDue();
    }

    /// <summary>R8: this replica has left, so it gets no more entries and answers no more reads.</summary>
    public void Left()
    {
        _hasLeft = true;
        Applied(null);
    }

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        _questions.Tick();
        if (_context.Now - _sweptAt >= _context.Options.HeartbeatInterval) Sweep();
        _outbox.Send();
    }

    /// <summary>Ends all calls.</summary>
    public void Stop(string reason)
    {
        _questions.Tick(reason);
        foreach (var write in _outbox.Open) End(write, null, reason);
    }

    // While this replica owes an acknowledgement, the sequencer holds new writes back anyway, and they can share its
    // packet.
    private void SendIfDue()
    {
        var owesAcknowledgement = _log.IsInSync && _log.Entries.Held.Contiguous > _log.Contiguous;
        if (_route.IsLocal || !owesAcknowledgement && _outbox.IsWorthAMessage) _outbox.Send();
    }

    private void Sweep()
    {
        var now = _sweptAt = _context.Now;
        foreach (var write in _outbox.Open)
        {
            var isLost = write.Stage == WriteStage.InFlight && now >= write.LostAt;
            if (now >= write.Deadline || isLost && write.Refusal is not null
                || write is { Stage: WriteStage.Queued, Call.IsAbandoned: true })
                End(write, null, write.Refusal ?? write.Writer.WhyBusy ?? _route.Silence);
            else if (isLost) _outbox.Enqueue(write);
        }

        while (_unapplied.TryPeek(out var first, out _) && !_outbox.Open.Contains(first.Write)) _unapplied.Dequeue();
        _outbox.Trim();
    }

    private void OnAnswer(OpenWrite write, WriteAnswer answer)
    {
        switch (answer.Status)
        {
            case WriteStatus.Busy or WriteStatus.NotSequencer or WriteStatus.OtherStore:
                // A node that no longer leads may have logged the copy.
                if (answer.Status == WriteStatus.Busy) write.Copies--;
                write.Writer.WhyBusy = answer.Text;
                write.Writer.PausedUntil = _context.Now + _context.Options.HeartbeatInterval / 4;
                _outbox.Enqueue(write);
                break;
            case var _ when write.Call is null:
                OnOpened(write, answer);
                break;
            case WriteStatus.SessionUnknown when write.Call.Number is null:
                if (write.Writer.Session == answer.Session) write.Writer.UseSession(0);
                if (!IsLastCopy(write, "its session was evicted during a retry")) break;
                _outbox.Release(write);
                _outbox.Enqueue(write);
                break;
            case WriteStatus.Full or WriteStatus.Invalid when answer.Uid == 0:
                if (IsLastCopy(write, $"its retry was refused: {answer.Text}")) End(write, answer);
                break;
            case var _ when write.Call.Promise == WritePromise.AppliedHere && answer.Uid > _machine.Applied.Value
                && !_hasLeft:
                _outbox.Release(write);
                _unapplied.Enqueue((write, answer), answer.Uid);
                break;
            default:
                End(write, answer);
                break;
        }
    }

    // The refusal of one copy says nothing about the others.
    private static bool IsLastCopy(OpenWrite write, string refusal)
    {
        write.Refusal = --write.Copies > 0 ? refusal : null;
        return write.Refusal is null;
    }

    private void OnOpened(OpenWrite opening, WriteAnswer answer)
    {
        End(opening, answer);
        if (answer.Status == WriteStatus.Done)
        {
            opening.Writer.UseSession(answer.Uid);
            return;
        }

        foreach (var write in _outbox.Open)
            if (write.Writer == opening.Writer && write is { Request: null, Copies: 0 }) End(write, answer);
    }

    private void End(OpenWrite write, WriteAnswer? answer, string? failure = null)
    {
        if (!_outbox.Open.Remove(write)) return;
        _outbox.Release(write);
        if (answer is not null) write.Writer.WhyBusy = null;
        if (write.Call is not { } call) return;
        var mayBeApplied = write.Copies > (answer?.Status == WriteStatus.SessionUnknown ? 1 : 0);
        _context.Emit(new Effect.CallEnded(call) { Answer = answer, Failure = failure, MayBeApplied = mayBeApplied });
    }
}
