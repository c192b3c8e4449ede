using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Actors.Storage.HistoryFiles;

namespace RecoverKV.Actors.Storage.Scan;

/// <summary>Reads the data directory of a stopped replica in place, including the write-ahead logs that a crash has
/// left. It takes no lock, and creates, changes and deletes no file. Not thread-safe.</summary>
internal sealed class StoppedReplica : IDisposable
{
    private readonly string _directory;
    private SqliteConnection? _journal;

    /// <exception cref="NodeFailedException">A start would refuse the directory, or discard its data.</exception>
    public StoppedReplica(string directory)
    {
        _directory = Path.GetFullPath(directory);
        var file = In(Identity.FileName);
        if (new Retirement(_directory).IsUnfinished)
            throw new NodeFailedException($"{_directory} is being emptied; the node's next start completes that");
        if (DataFolder.IsDeleted(file)) throw new NodeFailedException($"{file} is missing");
        var text = File.ReadAllText(file);
        Identity = Identity.Parse(text) ?? throw new NodeFailedException(
            $"{file} {(Identity.IsNewer(text) ? "was written by a newer version of RecoverKV" : "is damaged")}");
        new DirectoryCheck(_directory, Identity.Member.Node).Run();
    }

    public Identity Identity { get; }

    private string Replica => Identity.PersistenceIdOf(Identity.Member);

    /// <summary>Checks the checkpoint and the journal, in little memory.</summary>
    /// <returns>The finished pass.</returns>
    public DiskScan Scan(CancellationToken cancellation)
    {
        var scan = new DiskScan(_directory, Replica, JournalCount.Read(In(JournalCount.Name), Replica) ?? 0, this);
        try
        {
            while (scan.Step()) cancellation.ThrowIfCancellationRequested();
            return scan;
        }
        finally
        {
            scan.CloseCheckpoint();
        }
    }

    /// <summary>Checks the history files that continue a checkpoint, and returns the oldest revision that they reach;
    /// null if there are none.</summary>
    /// <exception cref="NodeFailedException">They are damaged.</exception>
    public long? VerifyHistory(CheckpointHead? head, CancellationToken cancellation)
    {
        var path = HistoryDirectory.Of(_directory);
        try
        {
            // The oldest files may have been evicted.
            var files = HistoryDirectory.ReadIndex(path, Replica, head?.Base.Applied.Value ?? 0)?.Files
                .SkipWhile(file => !File.Exists(file.Path)).ToList() ?? [];
            new HistoryFilesReader(files, cancellation).Verify();
            return files.FirstOrDefault()?.After;
        }
        catch (Exception e) when (e is FormatException or HistoryLostException)
        {
            throw new NodeFailedException(
                $"{(e as HistoryLostException)?.File.Path ?? path} cannot be used: {e.OneLine().TrimEnd('.')}. The "
                + $"keys are intact; delete {path}, and the node copies the history files of a peer", e);
        }
    }

    /// <summary>Loads the checkpoint, and applies all entries of the journal.</summary>
    /// <param name="state">An empty state.</param>
    /// <param name="loaded">Is told how much is in memory, and may throw.</param>
    /// <param name="isExact">False leaves out the key history, so transactions that read it fail.</param>
    public void Load(KeyValueState state, Action<MemoryUse> loaded, bool isExact = true)
    {
        var store = In(CheckpointFile.Name);
        using var file = File.Exists(store) ? CheckpointFile.TryOpen(store) : null;
        file?.Load(state, loaded, withHistory: isExact);
        var options = new ProtocolOptions { Self = Identity.Member, Nodes = [Identity.Member.Node], Run = 1, Seed = 0 };
        var core = new ReplicaCore(options, file?.Head.Base ?? LogBase.None, state);
        foreach (var row in JournalTable.Read(Journal, Replica, core.FactCount + 1, long.MaxValue))
        {
            core.Replay(row.Fact);
            loaded(core.MemoryUse);
        }

        // The last entries are committed too, although no event says so yet.
        core.Rescue(core.View);
    }

    /// <summary>The memory of the keys and values, as the quota counts it. Only applying the journal tells that.
    /// </summary>
    /// <param name="maxBytes">It stops when the state takes more, and returns the size at that point.</param>
    public (long Bytes, bool IsAll) Measure(long maxBytes)
    {
        var state = new KeyValueState();
        try
        {
            Load(state, Limit, isExact: false);
            return (state.Bytes, true);
        }
        catch (LimitReachedException)
        {
            return (state.Bytes, false);
        }

        void Limit(MemoryUse use)
        {
            if (use.Stored > maxBytes) throw new LimitReachedException();
        }
    }

    /// <summary>The connection to its journal, which stays open until disposal.</summary>
    public SqliteConnection Journal => _journal ??= ReadOnlyDatabase.Connect(In(JournalFile.Name));

    public void Dispose() => _journal?.Dispose();

    private string In(string name) => Path.Combine(_directory, name);

    private sealed class LimitReachedException : Exception;
}
