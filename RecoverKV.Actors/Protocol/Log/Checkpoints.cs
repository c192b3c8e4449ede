using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Protocol;

/// <summary>R10: a checkpoint that is being written: the state, handed over in parts, and the log as of its
/// capture. <c>Uncut</c> also has the entries that the checkpoint makes unnecessary.</summary>
internal sealed record Checkpoint(LogBase Base, StateCapture State, LogBase Uncut);

/// <summary>R10: begins checkpoints, and truncates the journal once one is on disk. The host decides when, and does the
/// writing. Not thread-safe.</summary>
internal sealed class Checkpoints(
    ProtocolContext context, ServiceState service, Journal journal, ReplicaLog log, IStateMachine machine, Quota quota)
{
    private LogBase _saved = log.Base, _uncut = log.Base;
    private Uid? _keptAfter;

    /// <summary>The uid of the checkpoint on disk.</summary>
    public Uid SavedUid => _saved.Applied;

    /// <summary>The entries up to this uid remain in the journal only for peers that copy an older checkpoint.
    /// </summary>
    public Uid Obsolete => _saved.Compacted;

    /// <summary>Begins a checkpoint of the applied state, which ends any other. Returns null if this replica cannot
    /// vouch for its disk, or a request is partly applied.</summary>
    /// <param name="keepsEntries">Whether the journal keeps entries for peers. It does not on a full disk.</param>
    public Checkpoint? Begin(bool keepsEntries = true)
    {
        if (service is not { IsHalted: false, Mismatch: null, DataLoss: null } || machine.IsPaused) return null;
        var uncut = log.CheckpointBase();
        // What is obsolete may be truncated while this checkpoint is written.
        var from = uncut.Cut(keepsEntries && !quota.IsDiskFull ? context.Options.LogBytesKept : 0).CutTo(Obsolete);
        return new Checkpoint(from, machine.Capture(), uncut);
    }

    /// <summary>Whether a checkpoint may take effect once it is written. Its promise and view must be in the journal
    /// first; otherwise a journal without them would look as if it had lost its tail (R11).</summary>
    public bool MayFinish(Checkpoint checkpoint) =>
        journal.Durable >= checkpoint.Base.Fact && !checkpoint.State.IsOverrun;

    /// <summary>The checkpoint is on disk.</summary>
    public void Saved(Checkpoint checkpoint)
    {
        if (service.IsHalted) return;
        (_saved, _uncut) = (checkpoint.Base, checkpoint.Uncut);
        TruncateJournal();
    }

    /// <summary>The checkpoint was not completed.</summary>
    public void Abandon() => machine.AbandonCapture();

    /// <summary>Keeps the entries above a uid, whatever checkpoints follow. Null or a restart ends that.</summary>
    public void KeepAfter(Uid? uid)
    {
        if (uid == _keptAfter) return;
        _keptAfter = uid;
        if (service is { IsHalted: false, DataLoss: null } && log.Entries.Compacted < Obsolete) TruncateJournal();
    }

    /// <summary>Truncates the events that neither a replay nor a peer will read. While all entries are kept, so are all
    /// events, and the journal alone is enough to start from.</summary>
    public void TruncateJournal()
    {
        var kept = _keptAfter is { } uid && uid < Obsolete ? _uncut.CutTo(uid) : _saved;
        log.Entries.Compact(kept.Compacted);
        if (kept.Compacted > Uid.Zero) context.Emit(new Effect.Forget(kept.FirstFact, kept.Compacted));
    }
}
