using Microsoft.Data.Sqlite;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Copies the journal's write-ahead log into the database in the background. SQLite would do so during a commit, which
/// then takes about twenty times as long and delays every write of the cluster. Used only by the writer's thread.
/// </summary>
/// <remarks>
/// Under continuous writes, a background copy never reaches the end of the log, which would grow without bound. The
/// writer therefore copies the small remainder between two writes, and the next write restarts the log. SQLite keeps
/// the copying crash-safe.
/// </remarks>
/// <param name="writer">The writing connection, with automatic WAL checkpoints off.</param>
/// <param name="connect">Opens another connection to the same file.</param>
/// <param name="limit">The log's size limit, if below <see cref="MaxBytes"/>. The log file keeps its length, which
/// counts against the quota.</param>
/// <param name="report">Called, on any thread, for the first of a series of failed copies.</param>
internal sealed class WriteAheadLog(
    SqliteConnection writer, Func<SqliteConnection> connect, long limit, Action<SqliteException>? report = null)
    : IDisposable
{
    /// <summary>The approximate number of bytes logged between copies.</summary>
    internal const long Interval = 8 * 1024 * 1024;

    /// <summary>
    /// At this size the writer copies the whole log itself, because the disk cannot sustain both writing and copying.
    /// The log exceeds it by at most one transaction, unless a reader holds it.
    /// </summary>
    internal const long MaxBytes = 8 * Interval;

    private const long Remainder = Interval / 8;

    // What a transaction logs beyond its events: pages of the index, of the table's last row, and of the header.
    private const long Overhead = 5 * 4096;

    private SqliteConnection? _beside;
    private Task? _moving;
    private long _logged;
    private long _loggedSince;
    private bool _isNew = true;
    private bool _isFailing;

    // Whether an I/O error may have lost pages of the log or of the file.
    private volatile bool _isSuspect;

    /// <summary>Records that an earlier connection to the journal had an I/O error.</summary>
    public void Distrust() => _isSuspect = true;

    /// <summary>
    /// Must be called before each use of the journal. At the first call and after an I/O error, it copies the whole log
    /// into the file and syncs the file, so that the next write starts a new log. A sync alone is not enough: it skips
    /// the pages that an earlier sync failed to write, even if that sync was in an earlier process.
    /// </summary>
    /// <exception cref="WalNotCopiedException">The journal must not be used yet.</exception>
    public void Recover()
    {
        if (!_isNew && !_isSuspect) return;
        _moving?.Wait();
        try
        {
            if (_isSuspect) WalIndex.ResetCopiedFrames(writer);
            var isBlocked = Copy(writer, "RESTART");
            if (isBlocked && _isSuspect) throw new WalNotCopiedException("it is in use");
        }
        catch (SqliteException e) when (_isSuspect || JournalFile.IsIoError(e) || JournalFile.IsPassing(e))
        {
            // Unless there was an I/O error, a full or read-only disk does not keep a node from starting.
            if (_isSuspect) throw new WalNotCopiedException(e.OneLine(), e);
        }

        (_isNew, _isSuspect, _isFailing) = (false, false, false);
        (_moving, _loggedSince, _logged) = (null, 0, 0);
    }

    /// <summary>Records a committed transaction and the size of its events.</summary>
    public void Logged(long bytes) => _logged += bytes + Overhead;

    /// <summary>Copies the log when due. Blocks only if little remains or the log is too long.</summary>
    public void Run()
    {
        // This limit applies even during a background copy, which may take arbitrarily long.
        var isTooLong = _loggedSince + _logged >= Math.Min(MaxBytes, limit);
        if (!isTooLong && (_moving is null ? _logged < Interval : !_moving.IsCompleted)) return;
        if (isTooLong || _moving is not null && _logged <= Remainder)
        {
            RunWhole();
            return;
        }

        _moving = OwnThread.Run(() => Move(() => _beside ??= connect()));
        (_loggedSince, _logged) = (_loggedSince + _logged, 0);
    }

    /// <summary>Waits for any background copy, and then copies the rest of the log on this thread.</summary>
    public void RunWhole()
    {
        _moving?.Wait();
        Move(() => writer);
        (_moving, _loggedSince, _logged) = (null, 0, 0);
    }

    /// <summary>
    /// Leaves no event in the log, unless a reader needs it. After a crash, SQLite drops everything from the first
    /// damaged frame on, even if a later frame has replaced that one and no query reads it.
    /// </summary>
    public void Restart()
    {
        // It changes nothing. The first one writes the file's header from the cache, and the second restarts the log.
        const string Write = "PRAGMA user_version = 0";
        JournalFile.Execute(writer, Write);
        RunWhole();
        if (!_isSuspect) JournalFile.Execute(writer, Write);
    }

    /// <summary>Cuts the log to nothing, because a restarted one still has its old frames. It waits a moment for
    /// readers.</summary>
    /// <exception cref="WalNotCopiedException">They still need the log.</exception>
    public void Erase()
    {
        for (var tries = 0; Copy(writer, "TRUNCATE"); tries++)
        {
            if (tries == 20) throw new WalNotCopiedException("it is in use");
            Thread.Sleep(10);
        }
    }

    /// <summary>Waits for any background copy and closes its connection.</summary>
    public void Dispose()
    {
        _moving?.Wait();
        _beside?.Dispose();
    }

    private void Move(Func<SqliteConnection> connection)
    {
        try
        {
            Copy(connection(), "PASSIVE");
            _isFailing = false;
        }
        catch (SqliteException e)
        {
            // Nothing is lost, because the log still has every page.
            if (!_isFailing) report?.Invoke(e);
            _isFailing = true;
        }
    }

    // Returns whether another connection blocked the copy.
    private bool Copy(SqliteConnection connection, string mode)
    {
        try
        {
            return JournalFile.Scalar(connection, $"PRAGMA wal_checkpoint({mode})") is not 0L;
        }
        catch (SqliteException e) when (JournalFile.IsIoError(e))
        {
            _isSuspect = true;
            // Reset now, because closing the journal also copies the log, and then deletes it.
            WalIndex.ResetCopiedFrames(connection);
            throw;
        }
    }
}
