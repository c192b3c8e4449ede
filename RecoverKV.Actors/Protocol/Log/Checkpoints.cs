using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R10: a checkpoint that is being written: the state, handed over in parts, and the log as of its
/// capture.</summary>
internal sealed record Checkpoint(LogBase Base, StateCapture State);

/// <summary>R10: begins checkpoints, and truncates the journal once one is on disk. The host decides when, and does the
/// writing. Not thread-safe.</summary>
internal sealed class Checkpoints(
    ProtocolContext context, ServiceState service, Journal journal, ReplicaLog log, IStateMachine machine, Quota quota)
{
    private LogBase _saved = log.Base;

    /// <summary>The uid of the checkpoint on disk.</summary>
    public Uid SavedUid => _saved.Applied;

    /// <summary>Begins a checkpoint of the applied state. Returns null if this replica cannot vouch for its disk, or a
    /// request is partly applied. Only one may be in progress.</summary>
    public Checkpoint? Begin()
    {
        if (service is not { IsHalted: false, Mismatch: null, DataLoss: null } || machine.IsPaused) return null;
        // On a full disk no entries are kept for peers, which then copy the checkpoint.
        var from = log.CheckpointBase().Cut(quota.IsDiskFull ? 0 : context.Options.LogBytesKept);
        return new Checkpoint(from, machine.Capture());
    }

    /// <summary>Whether a checkpoint may take effect once it is written. Its promise and view must be in the journal
    /// first; otherwise a journal without them would look as if it had lost its tail (R11).</summary>
    public bool MayFinish(Checkpoint checkpoint) =>
        journal.Durable >= checkpoint.Base.Fact && !checkpoint.State.IsOverrun;

    /// <summary>The checkpoint is on disk.</summary>
    public void Saved(Checkpoint checkpoint)
    {
        if (service.IsHalted) return;
        _saved = checkpoint.Base;
        TruncateJournal();
    }

    /// <summary>The checkpoint was not completed.</summary>
    public void Abandon() => machine.AbandonCapture();

    /// <summary>Truncates the events that neither a replay nor a peer will read. While all entries are kept, so are all
    /// events, and the journal alone is enough to start from.</summary>
    public void TruncateJournal()
    {
        log.Entries.Compact(_saved.Compacted);
        if (_saved.Compacted > Uid.Zero) context.Emit(new Effect.Forget(_saved.FirstFact, _saved.Compacted));
    }
}
