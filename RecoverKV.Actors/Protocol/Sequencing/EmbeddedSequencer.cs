using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>Runs the <see cref="Sequencer"/> inside a <see cref="ReplicaCore"/>, for a host that wants a single object.
/// Messages between the two are delivered before the current input returns. Not thread-safe.</summary>
/// <param name="context">The replica's context, which receives the sequencer's effects.</param>
internal sealed class EmbeddedSequencer(ProtocolContext context)
{
    private readonly Queue<Effect> _pending = new();
    private Sequencer? _sequencer;

    /// <summary>Passes writes to the sequencer; false if there is none.</summary>
    public bool TrySubmit(ICaller caller, IReadOnlyList<WriteRequest> requests)
    {
        if (_sequencer is null) return false;
        _sequencer.Submit(context.Now, caller, requests);
        Collect(_sequencer);
        return true;
    }

    /// <summary>Passes a message from the replica to the sequencer.</summary>
    public void Receive(SequencerInput input)
    {
        if (input is SequencerInput.Lead { IsFirst: true }) _sequencer = new Sequencer(context.Options);
        if (_sequencer is null) return;
        _sequencer.Receive(context.Now, input);
        Collect(_sequencer);
        if (input is SequencerInput.Resign) _sequencer = null;
    }

    /// <summary>Time has passed.</summary>
    public void Tick()
    {
        if (_sequencer is null) return;
        _sequencer.Tick(context.Now);
        Collect(_sequencer);
    }

    /// <summary>Passes on the sequencer's effects up to its next message for the replica, and returns that message;
    /// null if there is none.</summary>
    public SequencerOutput? Next()
    {
        while (_pending.TryDequeue(out var effect))
        {
            if (effect is Effect.ToReplica message) return message.Message;
            context.Emit(effect);
        }

        return null;
    }

    // Responses do not depend on any message, so they need not wait behind them.
    private void Collect(Sequencer sequencer)
    {
        foreach (var effect in sequencer.Effects)
        {
            if (effect is Effect.AnswerWrite) context.Emit(effect);
            else _pending.Enqueue(effect);
        }

        sequencer.Effects.Clear();
    }
}
