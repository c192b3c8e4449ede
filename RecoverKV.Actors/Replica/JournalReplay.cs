using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.HistoryFiles;

namespace RecoverKV.Actors.Replica;

/// <summary>R10, R11: rebuilds a replica's core from its checkpoint and journal. It checks that the two fit together,
/// and that the journal has not lost its end. It holds the checkpoint's head, so it ends with recovery.</summary>
internal sealed class JournalReplay(ReplicaContext context)
{
    private long _end;

    /// <summary>Replaced if a checkpoint exists.</summary>
    public ReplicaCore Core { get; private set; } = new(context.NewOptions());

    public RestoredReplica? Checkpoint { get; private set; }

    /// <summary>Created between the checkpoint and the first event.</summary>
    public DiskHistory History => field ??= new DiskHistory(
        Core.State, context.Folder, context.Settings,
        context.Host.Space.HistoryDisk ?? new HistoryDisk(context.Folder.Path, context.Settings.Quota.Sharers),
        TimeProvider.System, context.Log, context.Stopped);

    public long Events { get; private set; }

    public void Load(RestoredReplica checkpoint) =>
        (Core, Checkpoint, _end) =
        (new ReplicaCore(Core.Options, checkpoint.Base, checkpoint.State), checkpoint, checkpoint.JournalEnd);

    public void Apply(Fact journalEvent, long sequenceNumber)
    {
        // An earlier run may have written the event after the checkpoint was read.
        (_end, Events) = (Math.Max(_end, sequenceNumber), Events + 1);
        var history = History;
        Core.Replay(journalEvent);
        history.Drain();
        try
        {
            var use = Core.MemoryUse;
            context.Host.Space.Loaded(use with { Queues = use.Queues + history.HeldBytes });
        }
        catch (MemoryShortageException e)
        {
            context.Fail(e);
        }
    }

    /// <summary>The replay is complete. Returns what is wrong with the journal; null if nothing is.</summary>
    public InvariantViolationException? Complete(long lastSequenceNumber)
    {
        Core.Founding = context.Founding;
        if (Checkpoint is null) _end = lastSequenceNumber;
        // The events that the checkpoint covers may have been truncated.
        var end = Math.Max(_end, (Checkpoint?.Base.ReplayFrom ?? 0) - 1);
        return Core.FactCount == end ? null : new($"it ends at event {end}, but contains only {Core.FactCount} events");
    }

    /// <summary>What the journal has lost, according to the files beside it; null if nothing.</summary>
    public string? LostTail()
    {
        var folder = context.Folder;
        var had = Math.Max(folder.DurableFacts, Checkpoint?.Base.Fact ?? 0);
        if (_end >= had) return null;
        var isWhole = Checkpoint is null || Checkpoint.Base is { FirstFact: 1, Compacted.Value: 0 };
        return $"{folder.Journal} ends at event {_end}, but it had reached event {had}: {JournalFile.Name}-wal was "
            + "deleted, or the journal was replaced by an older copy. This node stays out of service until its peers "
            + "can repair it. If they cannot, restore the lost files, or create a new cluster from the remaining data "
            + $"({DirectoryRemedies.Of(folder.Journal).Rescue})"
            + (isWhole
                ? $", or accept the loss by deleting {JournalCount.Name} and {CheckpointFile.Name} on each node"
                : "");
    }
}
