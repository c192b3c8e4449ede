using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

// R4, applying: what is committed and on this disk is applied in order. Deletions of many keys take several steps, so
// that heartbeats, appends and reads of other keys are handled in between.
public sealed partial class ReplicaCore
{
    // Every uid up to here is committed and on this disk, and will be applied. Invariant: _state.Applied <= _applyTo.
    private Uid _applyTo;
    private bool _isStepRequested;
    private long _roomAtFirstStep;

    /// <summary>Whether a request is partly applied. No checkpoint can begin meanwhile.</summary>
    internal bool IsPaused => _state.IsPaused;

    /// <summary>The host's reply to <see cref="Effect.ApplyMore"/>.</summary>
    internal void ApplyMore(TimeSpan now)
    {
        _isStepRequested = false;
        if (_stopped) return;
        _now = now;
        ApplyStep();
        Settle();
    }

    private void ApplyCommitted()
    {
        var hasBacklog = _state.Applied < _applyTo;
        _applyTo = Uid.Max(_applyTo, Uid.Min(_knownCommitted, _log.Durable.Contiguous));
        // With a backlog the next step is due anyway, and this input stays short.
        if (!hasBacklog) ApplyStep();
    }

    // Applies requests until the budget is spent, and answers whoever waits for them.
    private void ApplyStep()
    {
        if (_applyTo <= _state.Applied) return;
        // Nobody waits for a replica that has not started.
        var budget = _log.IsReplaying ? long.MaxValue : _options.DeletesPerStep;
        var compacted = _state.Compacted;
        var foreseen = _state.Applied;
        // A step that resumes a request ends with it, so that what cannot begin during a pause gets its turn.
        var limit = _state.IsPaused ? _state.Applied.Next : _applyTo;
        while (_state.Applied < limit && budget > 0)
        {
            var uid = _state.Applied.Next;
            if (uid > foreseen) foreseen = Foresee(uid, limit);
            Apply(uid, ref budget);
        }

        // Who missed nothing must not have to go on elsewhere from a revision that is gone.
        if (_state.Compacted > compacted) _watches.TellProgress();
        _readLease.Applied(_state.Applied);
        _log.Evict(_state.Applied, _options.LogBytesInMemory);
        ServeBlockedReads();
        if (_state.Applied == _applyTo || _isStepRequested) return;
        _isStepRequested = true;
        Effects.Add(new Effect.ApplyMore());
    }

    private void Apply(Uid uid, ref long budget)
    {
        var request = _log[uid].Request;
        var firstChange = _state.LastAppliedChange + 1;
        var forget = Mutated(Mutations.SessionsNotReplicated) && _leading is null;
        var room = RoomForAnswer(request);
        if (!_state.IsPaused) _roomAtFirstStep = room;
        if (_state.ApplyStep(uid, request, forget, room, ref budget) is not { } answer)
        {
            _watches.PartlyApplied(firstChange);
            return;
        }

        // A client that sent its request again during a pause gets what a retry gets: nothing was read for it so far.
        if (room > _roomAtFirstStep) answer = _state.Answered(request, room) ?? answer;
        _watches.Applied(firstChange);
        if (RemoveWaiter(request) is { } caller) Effects.Add(new Effect.AnswerWrite(caller, answer));
        _log.Applied(uid);
        if (uid == _marksNext?.At) MarkApplied();
    }

    // Lets the state prepare for the next writes; the last of them.
    private Uid Foresee(Uid from, Uid limit)
    {
        var last = Uid.Min(limit, new Uid(from.Value + KeyValueState.Foreseen - 1));
        _state.Foresee((int)(last.Value - from.Value + 1), i => _log[new Uid(from.Value + i)].Request);
        return last;
    }

    // What a transaction reads is for who waits for it.
    private long RoomForAnswer(Client.Contracts.WriteRequest request) =>
        request.Command is not null && _waiters.TryGetValue((request.Session, request.Number), out var waiter)
            && waiter.Caller is not null ? _options.AnswerBytes : 0;
}
