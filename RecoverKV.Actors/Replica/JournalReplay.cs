using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.DataDirectory;

namespace RecoverKV.Actors.Replica;

/// <summary>R10, R11: checks that a replica's checkpoint and journal fit together, and that the journal has not lost
/// its end. It is used only while the replica's actor recovers.</summary>
internal sealed class JournalReplay(DataFolder folder)
{
    private long _end;

    /// <summary>The checkpoint; null if there is none.</summary>
    public RestoredReplica? Restored { get; private set; }

    /// <summary>How many events have been replayed.</summary>
    public long Events { get; private set; }

    /// <summary>The checkpoint has been loaded.</summary>
    public void Loaded(RestoredReplica restored) => (Restored, _end) = (restored, restored.JournalEnd);

    /// <summary>An event has been replayed. An earlier run may have written it after the checkpoint was read.</summary>
    public void Replayed(long sequenceNumber) => (_end, Events) = (Math.Max(_end, sequenceNumber), Events + 1);

    /// <summary>The replay is complete. Returns what is wrong with the journal; null if nothing is.</summary>
    public InvariantViolationException? Complete(long lastSequenceNumber, long replayedTo)
    {
        if (Restored is null) _end = lastSequenceNumber;
        // The events that the checkpoint covers may have been truncated.
        var end = Math.Max(_end, (Restored?.Base.ReplayFrom ?? 0) - 1);
        return replayedTo == end ? null : new($"it ends at event {end}, but contains only {replayedTo} events");
    }

    /// <summary>What the journal has lost, according to the files beside it; null if nothing.</summary>
    public string? LostTail()
    {
        var had = Math.Max(folder.DurableFacts, Restored?.Base.Fact ?? 0);
        if (_end >= had) return null;
        var isWhole = Restored is null || Restored.Base is { FirstFact: 1, Compacted.Value: 0 };
        return $"{folder.Journal} ends at event {_end}, but it had reached event {had}: {JournalFile.Name}-wal was "
            + "deleted, or the journal was replaced by an older copy. This node stays out of service until its peers "
            + "can repair it. If they cannot, restore the lost files, or create a new cluster from the remaining data "
            + $"({DirectoryRemedies.Of(folder.Journal).Rescue})"
            + (isWhole
                ? $", or accept the loss by deleting {JournalCount.Name} and {CheckpointFile.Name} on each node"
                : "");
    }
}
