using RecoverKV.Actors.Protocol.Forwards;

namespace RecoverKV.Actors.Protocol;

/// <summary>R3: tells the sequencer which entries are on this replica's disk. Not thread-safe.</summary>
internal sealed class Acknowledger(
    ProtocolContext context, Journal journal, ReplicaLog log, Leadership leadership, Forwarding forwarding)
{
    // The latest acknowledgement that waits for the disk.
    private (Epoch Epoch, long Event) _waiting;

    // Sends an acknowledgement in the epoch of _waiting.
    private Action? _acknowledge;

    /// <summary>Acknowledges to the sequencer of another node, once everything so far is on disk.</summary>
    public void AcknowledgeWhenDurable()
    {
        var epoch = log.View.Epoch;
        // While the disk is stalled, batches keep arriving and none is appended. One acknowledgement covers them all.
        if (journal.Durable < journal.Last && _waiting == (epoch, journal.Last)) return;
        if (_acknowledge is null || _waiting.Epoch != epoch) _acknowledge = AcknowledgeIn(epoch);
        _waiting = (epoch, journal.Last);
        journal.WhenDurable(_acknowledge);
    }

    /// <summary>Acknowledges to this node's own sequencer, if it leads.</summary>
    public void AcknowledgeLocally()
    {
        if (leadership.IsLeading) leadership.Forward(context.Self, Acknowledgement());
    }

    private Action AcknowledgeIn(Epoch epoch) => () =>
    {
        // First, so that the batch which this acknowledgement releases has them.
        forwarding.Send();
        // Only in the view that took the entries, because a later one may not be on disk yet.
        if (log.View.Epoch == epoch && log.IsViewCurrent && !leadership.IsLeading)
            context.Send(log.View.Sequencer, Acknowledgement());
    };

    private Appended Acknowledgement() => new(log.View.Epoch, log.Acknowledgeable, log.Entries.Durable.Highest);
}
