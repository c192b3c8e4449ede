using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: the write-ahead log of a <see cref="CheckpointFile"/>. Syncs it, copies it into the file and shrinks it, each
/// in small steps. Not thread-safe.
/// </summary>
/// <param name="connection">The writing connection, with SQLite's own syncs off. Close it before this object.</param>
/// <param name="path">The checkpoint file.</param>
internal sealed class CheckpointWal(SqliteConnection connection, string path) : IDisposable
{
    private readonly PacedSync _log = new(path + "-wal"), _file = new(path);

    // Whether the whole log has been copied into the file.
    private bool _isMoved = LengthOf(path) == 0;

    /// <summary>The length of a file's write-ahead log; 0 if there is none.</summary>
    public static long LengthOf(string path) => new FileInfo(path + "-wal") is { Exists: true } log ? log.Length : 0;

    /// <summary>
    /// Makes the checkpoint that was read at start-up durable, because its writer may have crashed before the sync. If
    /// the log is long, this also keeps SQLite from copying all of it at once when the connection closes.
    /// </summary>
    /// <exception cref="IOException">The disk fails.</exception>
    public static void Leave(SqliteConnection reader, string path)
    {
        DurableFiles.FlushDirectory(Path.GetDirectoryName(path)!);
        var length = LengthOf(path);
        if (length == 0) return;
        if (length > PacedSync.ShortBytes) SkipCopyOnClose(reader);
        using var log = new CheckpointWal(reader, path);
        log.Guard(() => log._log.Finish(isThrottled: false));
    }

    /// <summary>Keeps the connection from copying and deleting the log if it is the last one to close.</summary>
    public static void SkipCopyOnClose(SqliteConnection connection) =>
        raw.sqlite3_db_config(connection.Handle, raw.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, out _);

    // After a failed sync, pages of the log or of the file may never reach the disk. The next connection must validate
    // the log, sync all of it, and copy all of it again.
    private void Guard(Action sync)
    {
        try
        {
            sync();
        }
        catch (SyncFailedException)
        {
            SkipCopyOnClose(connection);
            WalIndex.ResetCopiedFrames(connection);
            RewriteLog();
            throw;
        }
    }

    private void RewriteLog()
    {
        try
        {
            _log.Rewrite();
        }
        catch (IOException)
        {
            // The caller reports the first failure, and the file is replaced by the next checkpoint.
        }
    }

    /// <summary>Prepares the log for a new transaction.</summary>
    public void Begin()
    {
        // Retry the copy, because space may have been freed or a reader may have finished.
        if (!_isMoved) Sync();
        _log.Begin();
        _ = Written(resets: true);
    }

    /// <summary>Writes back most of what the transaction has written so far.</summary>
    public void Run() => Guard(() => _log.Run(end: Written(resets: false)));

    // Bytes of the pages that SQLite has put into the log.
    private long Written(bool resets)
    {
        raw.sqlite3_db_status(connection.Handle, raw.SQLITE_DBSTATUS_CACHE_WRITE, out var pages, out _, resets ? 1 : 0);
        return (long)pages * CheckpointFile.PageBytes;
    }

    /// <summary>Writes back most of what was appended to the file while it has no log.</summary>
    /// <exception cref="SyncFailedException">The disk failed. The file must be deleted.</exception>
    public void WriteBackFile(bool waits)
    {
        if (waits) _file.Run();
        else _file.Start();
    }

    /// <summary>SQLite has replaced the log by a new file.</summary>
    public void Reopen() => _log.Dispose();

    /// <summary>
    /// Makes everything written durable. On a full disk, the pages stay in the log until there is space.
    /// </summary>
    /// <param name="hurries">Whether the next transaction follows soon. The syncs then do not pause, and the log keeps
    /// its length.</param>
    /// <exception cref="SyncFailedException">The disk failed. The connection must be closed.</exception>
    public void Sync(bool hurries = false) => Guard(() => SyncAndMove(hurries));

    private void SyncAndMove(bool hurries)
    {
        _log.Finish(isThrottled: !hurries);
        try
        {
            _isMoved = Move() is not null;
            _file.Finish(isThrottled: !hurries);
            if (_isMoved) Empty(keepsLength: hurries);
        }
        catch (SqliteException e) when (JournalFile.IsPassing(e))
        {
            _isMoved = false;
        }
    }

    // Empties the log, which the next start would otherwise read in vain. An active reader prevents this.
    private void Empty(bool keepsLength)
    {
        if (_log.Length > PacedSync.ShortBytes)
        {
            // A no-op write restarts the log. The rest may be truncated or overwritten only once that write is durable:
            // replaying the first transactions of a log without its last ones would revert pages of the file.
            JournalFile.Execute(connection, $"PRAGMA application_id = {CheckpointFile.ApplicationId}");
            _log.Finish();
            var isBegunAnew = Move() == 1;
            if (isBegunAnew && keepsLength) return;
            if (isBegunAnew) _log.Shorten();
        }

        _isMoved = Move("TRUNCATE") is not null;
    }

    // Returns the log's page count if all pages were copied. A reader of an older snapshot prevents that.
    private long? Move(string mode = "PASSIVE")
    {
        using var command = connection.CreateCommand();
        command.CommandText = $"PRAGMA wal_checkpoint({mode})";
        using var reader = command.ExecuteReader();
        return reader.Read() && reader.GetInt64(0) == 0 && reader.GetInt64(1) == reader.GetInt64(2)
            ? reader.GetInt64(1)
            : null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _log.Dispose();
        _file.Dispose();
    }
}
