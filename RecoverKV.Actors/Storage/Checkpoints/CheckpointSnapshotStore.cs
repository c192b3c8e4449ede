using System.Diagnostics;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Checkpoints.Sqlite;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage;

/// <summary>Passes a node's files to its snapshot store.</summary>
/// <param name="journal">The SQLite file of the journal.</param>
/// <param name="newState">Creates an empty state.</param>
internal sealed class CheckpointSetup(string journal, Func<KeyValueState> newState) : Setup
{
    /// <summary>The SQLite file of the journal.</summary>
    public string Journal => journal;

    /// <summary>The checkpoint file in the same directory.</summary>
    public string Store => Path.Combine(Path.GetDirectoryName(journal)!, CheckpointFile.Name);

    // Used only once, because the file may have changed by the time the replica restarts.
    private Task<LoadedCheckpoint>? _ahead;

    /// <summary>Is told how much of the checkpoint is in memory, and throws if that is too much.</summary>
    public Action<MemoryUse>? Loaded { get; set; }

    /// <inheritdoc cref="ProtocolOptions.SlowUplink"/>
    public System.Runtime.CompilerServices.StrongBox<long> SlowUplink { get; } = new();

    /// <summary>An empty state.</summary>
    public KeyValueState NewState() => newState();

    /// <summary>
    /// Starts loading the checkpoint, if any, during the half second that the actor system takes to start. The first
    /// call of <see cref="Load"/> gets the result.
    /// </summary>
    public void LoadAhead()
    {
        if (File.Exists(Store)) _ahead = OwnThread.Run(LoadNow);
    }

    /// <summary>Gives the next call of <see cref="Load"/> the state that the file has just received.</summary>
    public void Offer(CheckpointHead head, KeyValueState state) =>
        Volatile.Write(ref _ahead, Task.FromResult(new LoadedCheckpoint(head, state, TimeSpan.Zero)));

    /// <summary>Loads the checkpoint, or waits for the result of <see cref="LoadAhead"/>. Thread-safe.</summary>
    /// <exception cref="FormatException">The data is damaged or has an unknown format.</exception>
    /// <exception cref="SqliteException">The data is damaged, or cannot be read.</exception>
    public LoadedCheckpoint Load() =>
        Interlocked.Exchange(ref _ahead, null) is { } ahead ? ahead.GetAwaiter().GetResult() : LoadNow();

    private LoadedCheckpoint LoadNow()
    {
        var begun = Stopwatch.GetTimestamp();
        if (ReadOnlyDatabase.LogLength(Store) > 0)
            SqliteCheckpoint.MakeRoom(Store, new Volume(Path.GetDirectoryName(Store)!).AvailableFreeSpace);
        using var file = CheckpointFile.TryOpen(Store);
        var state = NewState();
        file?.Load(state, Loaded);
        // The journal is truncated next, and the checkpoint's writer may have crashed before its last sync.
        if (file is PartFile)
        {
            CheckpointName.Sync(Store);
        }
        else if (ReadOnlyDatabase.LogLength(Store) > 0)
        {
            using var log = UnlockedFile.Open(Store + "-wal", FileAccess.ReadWrite);
            FileSync.Flush(log, Store + "-wal");
            DurableFiles.FlushDirectory(Path.GetDirectoryName(Store)!);
        }

        return new LoadedCheckpoint(file?.Head, state, Stopwatch.GetElapsedTime(begun));
    }
}

/// <summary>R10: the result of loading a checkpoint file.</summary>
/// <param name="Head">Its metadata, or null if the file holds no checkpoint yet.</param>
/// <param name="State">The state.</param>
/// <param name="Took">How long loading took.</param>
internal sealed record LoadedCheckpoint(CheckpointHead? Head, KeyValueState State, TimeSpan Took);

/// <summary>R10: a replica restored from its checkpoint.</summary>
/// <param name="Base">The position at which the log continues.</param>
/// <param name="State">The state at that position.</param>
/// <param name="JournalEnd">The number of the journal's last fact before the checkpoint was read.</param>
/// <param name="Incoming">The progress of an incomplete state transfer.</param>
internal sealed record RestoredReplica(
    LogBase Base, KeyValueState State, long JournalEnd, TakenState? Incoming)
{
    /// <summary>The number of keys in the checkpoint, before any replay.</summary>
    public long Keys { get; } = State.Count;
}

/// <summary>
/// R10: offers the checkpoint to Akka.Persistence as the snapshot from which the journal is replayed. It only reads;
/// <see cref="CheckpointWriter"/> writes. An unreadable checkpoint is quarantined if the journal is still complete, and
/// the replay then starts at the first event.
/// </summary>
internal sealed class CheckpointSnapshotStore : SnapshotStore
{
    /// <summary>The file name suffix of a quarantined checkpoint.</summary>
    public const string Damaged = ".damaged";

    private readonly CheckpointSetup _setup = Context.System.Settings.Setup.Get<CheckpointSetup>().Value;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <inheritdoc/>
    protected override Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        Task.FromResult(Load(persistenceId));

    /// <inheritdoc/>
    protected override Task SaveAsync(
        SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken) =>
        throw new NotSupportedException("Checkpoints are not written through Akka.Persistence.");

    /// <inheritdoc/>
    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) =>
        Task.CompletedTask;

    /// <inheritdoc/>
    protected override Task DeleteAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        Task.CompletedTask;

    private SelectedSnapshot? Load(string persistenceId)
    {
        var ((before, to), end) = JournalEnds(persistenceId);
        var isNeeded = before > 1 || to > 0;
        if (!File.Exists(_setup.Store))
            return isNeeded ? throw Lacking(before, "it is missing", null) : Without(persistenceId, end);
        if (Read(persistenceId, isNeeded ? before : 0) is not { Head: { } head } loaded)
            return isNeeded ? throw Lacking(before, "it contains no checkpoint", null) : Without(persistenceId, end);
        // Another replica's checkpoint is a misplaced file, not damage.
        if (head.Replica != persistenceId)
            throw new NodeFailedException(
                $"{_setup.Store} is the checkpoint of {head.Replica}, not of {persistenceId}, whose journal begins at "
                + $"event {before}. Restore this node's own checkpoint. {JournalFile.HowToStartOver(_setup.Store)}");
        if (head.Base.FirstFact < before || head.Base.Applied.Value < to)
            throw Lacking(before, $"it is an older copy, at uid {head.Base.Applied}", null);
        var milliseconds = (long)loaded.Took.TotalMilliseconds;
        _log.Write(
            LogEvents.CheckpointLoaded,
            $"Checkpoint of {head.Totals.Keys} keys at uid {head.Base.Applied} read in {milliseconds} ms; "
            + $"replaying the journal from event {head.Base.ReplayFrom}",
            ("keys", head.Totals.Keys), ("uid", head.Base.Applied.Value), ("milliseconds", milliseconds));
        return new SelectedSnapshot(
            new SnapshotMetadata(persistenceId, head.Base.ReplayFrom - 1, File.GetLastWriteTimeUtc(_setup.Store)),
            new RestoredReplica(head.Base, loaded.State, end, Incoming()));
    }

    // A replica without a checkpoint may still have an incomplete state transfer.
    private SelectedSnapshot? Without(string persistenceId, long end) => Incoming() is { } incoming
        ? new SelectedSnapshot(
            new SnapshotMetadata(persistenceId, 0, File.GetLastWriteTimeUtc(_setup.Journal)),
            new RestoredReplica(LogBase.None, _setup.NewState(), end, incoming))
        : null;

    // An unreadable state transfer is restarted.
    private TakenState? Incoming()
    {
        var path = _setup.Store + CheckpointFile.Incoming;
        try
        {
            return IncomingCheckpoint.Progress(path);
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            _log.Write(LogEvents.CheckpointUnusable, $"{path} cannot be used: {e.OneLine()}", ("path", path));
            return null;
        }
    }

    // The state cannot be rebuilt from a truncated journal alone.
    private DamagedDataException Lacking(long before, string how, Exception? cause) => JournalFile.Damaged(
        _setup.Store, $"{how}; the journal begins at event {before} and needs its checkpoint", cause);

    private LoadedCheckpoint? Read(string persistenceId, long neededBefore)
    {
        try
        {
            var loaded = _setup.Load();
            return neededBefore == 0 && loaded.Head is { } head && head.Replica != persistenceId
                ? throw new FormatException($"it belongs to {head.Replica}")
                : loaded;
        }
        catch (Exception e) when (JournalFile.IsPassing(e)
            || e is OutOfMemoryException or SyncFailedException or UnauthorizedAccessException)
        {
            throw new NodeFailedException(
                $"{_setup.Store} cannot be read: {JournalFile.InWords(e, CheckpointFile.Name)}", e);
        }
#pragma warning disable CA1031 // After any other failure, a complete journal may replace the checkpoint.
        catch (Exception e) when (e is not MemoryShortageException)
#pragma warning restore CA1031
        {
            if (neededBefore > 0 && JournalFile.IsOfTheDisk(e)) throw Lacking(neededBefore, e.Message, e);
            if (neededBefore > 0 || e is UnknownFormatException)
                throw new NodeFailedException(
                    $"{_setup.Store} cannot be read: {JournalFile.Unread(_setup.Store, e)}", e);
            _log.Write(
                LogEvents.CheckpointUnusable,
                $"{_setup.Store} cannot be used: {e.OneLine()}. Quarantining it as {CheckpointFile.Name}{Damaged} and "
                + "replaying the whole journal", ("path", _setup.Store));
            Quarantine();
            return null;
        }
    }

    private void Quarantine()
    {
        foreach (var file in JournalFile.Files(_setup.Store))
        {
            if (file == _setup.Store) DurableFiles.Move(file, _setup.Store + Damaged);
            else File.Delete(file);
        }
    }

    private ((long Before, long To) TruncationPoint, long Last) JournalEnds(string persistenceId)
    {
        using var table = new JournalTable(JournalFile.Connect(_setup.Journal));
        return (table.TruncationPoint(persistenceId), table.Highest(persistenceId));
    }
}
