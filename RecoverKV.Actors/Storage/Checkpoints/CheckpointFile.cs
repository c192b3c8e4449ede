using System.Globalization;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using SQLitePCL;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: a replica's checkpoint in SQLite: its keys, sessions, users and the position at which the log continues. One
/// transaction takes the file from one uid to the next, so a crash never leaves a mixture. Each row has a checksum, and
/// the state's digest covers all keys. Not thread-safe.
/// </summary>
internal sealed class CheckpointFile : IDisposable
{
    /// <summary>The file name in the data directory.</summary>
    public const string Name = "store.db";

    /// <summary>R10: the file name suffix of an incomplete state transfer.</summary>
    public const string Incoming = ".incoming";

    /// <summary>R10: the file name suffix of a checkpoint that is being rewritten, to repair or shrink it.</summary>
    public const string Anew = ".anew";

    /// <summary>The file name suffix of a backup that is being sent to a client of etcd's API.</summary>
    public const string Outgoing = ".outgoing";

    // The file name suffix during creation.
    private const string New = ".new";

    /// <summary>The newest format. <see cref="CheckpointSchema"/> says when each is written.</summary>
    public const int Format = 6;

    /// <summary>The first format that stores many keys in a row.</summary>
    public const int FirstWithBlocks = 3;

    /// <summary>The oldest readable format, without leases or key history. The next checkpoint upgrades it.</summary>
    public const int OldestFormat = 1;

    /// <summary>Identifies the file type to SQLite's tools.</summary>
    public const int ApplicationId = 0x524B5631; // RKV1

    /// <summary>The page size in bytes.</summary>
    internal const int PageBytes = PageUse.PageBytes;

    private readonly SqliteConnection _connection;
    private readonly sqlite3_stmt _session, _end;
    private KeyBlocks? _keys;
    private sqlite3_stmt? _lease, _endLease, _history, _truncate, _owner, _access, _endAccess;

    // Key history below this change number is compacted.
    private long _historyFrom;

    // Whether the file has a rollback journal in place of its write-ahead log; see Take.
    private bool _isTaking;

    // The number of keys converted or deleted in one batch.
    private const int SomeKeys = 4096;

    private const long CacheBytes = 4 * 1024 * 1024;

    private readonly CheckpointWal _log;
    private readonly string _directory;

    private CheckpointFile(SqliteConnection connection, string path)
    {
        (_connection, _log) = (connection, new CheckpointWal(connection, path));
        (Path, _directory) = (path, System.IO.Path.GetDirectoryName(path)!);
        _session = Prepare(
            "INSERT OR REPLACE INTO sessions (id, low_water, used, answers, checksum) VALUES (?, ?, ?, ?, ?)");
        _end = Prepare("DELETE FROM sessions WHERE id = ?");
    }

    // Created lazily, because the file may need a migration first.
    private KeyBlocks Keys => _keys ??= new KeyBlocks(_connection);

    /// <summary>The path of the file.</summary>
    public string Path { get; }

    /// <summary>Whether a checkpoint has begun and is not committed.</summary>
    public bool IsInTransaction => raw.sqlite3_get_autocommit(_connection.Handle) == 0;

    /// <summary>Opens the file for writing, and creates it if necessary.</summary>
    /// <exception cref="SqliteException">The file cannot be opened or created.</exception>
    public static CheckpointFile Open(string path)
    {
        if (!File.Exists(path)) Create(path);
        var connection = CheckpointReader.Connect(path, SqliteOpenMode.ReadWrite);
        try
        {
            JournalFile.Execute(connection, "PRAGMA journal_mode = WAL");
            // This class syncs at the same points as SQLite would, but in small steps.
            JournalFile.Execute(connection, "PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0");
            JournalFile.Execute(
                connection, string.Create(CultureInfo.InvariantCulture, $"PRAGMA cache_size = -{CacheBytes / 1024}"));
            return new CheckpointFile(connection, path);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    // The file gets its final name only when it is complete.
    private static void Create(string path)
    {
        var temporary = path + New;
        JournalFile.Delete(temporary);
        PrivateFile.Create(temporary).Dispose();
        using (var connection = CheckpointReader.Connect(temporary, SqliteOpenMode.ReadWriteCreate))
            JournalFile.Execute(connection, CheckpointSchema.New);
        FileSync.Flush(temporary);
        // SQLite would otherwise apply a write-ahead log that is left over from a deleted database.
        JournalFile.Delete(path);
        DurableFiles.Move(temporary, path);
    }

    /// <summary>Deletes a checkpoint and its auxiliary files. It must not be open.</summary>
    public static void Delete(string path)
    {
        JournalFile.Delete(path);
        DeleteUnfinished(path);
    }

    /// <summary>Deletes the remains of an interrupted creation.</summary>
    public static void DeleteUnfinished(string path) => JournalFile.Delete(path + New);

    /// <summary>Whether another process has the file open or is creating it.</summary>
    public static bool IsInUse(string path) => IsLocked(path) || IsLocked(path + New);

    private static bool IsLocked(string path)
    {
        if (!File.Exists(path)) return false;
        try
        {
            using var connection = CheckpointReader.Connect(path, SqliteOpenMode.ReadWrite);
            JournalFile.Scalar(connection, "SELECT COUNT(*) FROM sqlite_master");
            return false;
        }
        catch (SqliteException e)
        {
            return e.SqliteErrorCode == raw.SQLITE_BUSY;
        }
    }

    /// <summary>Begins the transaction of a checkpoint.</summary>
    /// <param name="all">Whether to discard the existing contents.</param>
    public void Begin(bool all)
    {
        EndTaking();
        _log.Begin();
        BeginChanges(keepsKeys: !all);
        if (!all) return;
        JournalFile.Execute(
            _connection,
            "DELETE FROM blocks; DELETE FROM sessions; DELETE FROM leases; DELETE FROM history; DELETE FROM stamps");
        if (HasAccess(_connection)) JournalFile.Execute(_connection, "DELETE FROM access");
    }

    private void BeginChanges(bool keepsKeys = true)
    {
        JournalFile.Execute(_connection, "BEGIN IMMEDIATE");
        var format = FormatOf(_connection);
        if (format == 1) JournalFile.Execute(_connection, CheckpointSchema.Second);
        if (format < FirstWithBlocks) ConvertToBlocks(keepsKeys);
        if (format < CheckpointSchema.FirstWithLeaseAges) JournalFile.Execute(_connection, CheckpointSchema.LeaseAges);
        JournalFile.Execute(_connection, StampRows.Create);
    }

    private void ConvertToBlocks(bool keepsKeys)
    {
        JournalFile.Execute(_connection, $"DROP VIEW texts; {CheckpointSchema.Blocks}");
        if (keepsKeys)
        {
            foreach (var keys in CheckpointRows.Keys(_connection, null).Chunk(SomeKeys))
                Keys.Write([.. keys], areGone: false);
        }

        JournalFile.Execute(_connection, $"DROP TABLE records; {CheckpointSchema.Views}");
    }

    /// <summary>The version of a file's format.</summary>
    internal static long FormatOf(SqliteConnection connection) =>
        (long)JournalFile.Scalar(connection, "PRAGMA user_version")!;

    /// <summary>Whether a file has the tables for users and roles.</summary>
    internal static bool HasAccess(SqliteConnection connection) =>
        FormatOf(connection) >= CheckpointSchema.FirstWithAccess;

    /// <summary>Writes a part of the changes.</summary>
    public void Write(StatePart part)
    {
        _historyFrom = part.HistoryFrom;
        ReclaimHistoryPages(PageUse.MaxTimes * part.Bytes);
        Put(part);
        _log.Run();
    }

    private void Put(StatePart part)
    {
        part.Deleted.Sort((one, other) => one.AsSpan().SequenceCompareTo(other));
        foreach (var deleted in part.Deleted.Chunk(SomeKeys))
        {
            Keys.Write([.. deleted.Select(k => new KeyRecord(k, default, default))], areGone: true);
            _log.Run();
        }

        Keys.Write(part.Keys, areGone: false);
        if (part.Rows.Count > 0) Keys.Append(part.Rows);
        foreach (var id in part.EndedLeases)
        {
            raw.sqlite3_bind_int64(_endLease ??= Prepare("DELETE FROM leases WHERE id = ?"), 1, id);
            CheckpointRows.Run(_connection, _endLease);
        }

        foreach (var lease in part.Leases) Put(lease);
        foreach (var row in part.History) Put(row);
        foreach (var id in part.Ended)
        {
            raw.sqlite3_bind_int64(_end, 1, id);
            CheckpointRows.Run(_connection, _end);
        }

        if ((part.Access.Count > 0 || part.Sessions.Exists(s => s.Owner != 0)) && !HasAccess(_connection))
            JournalFile.Execute(_connection, CheckpointSchema.Access);
        foreach (var session in part.Sessions)
            Put((_isTaking ? CheckpointRows.Session(_connection, session.Id)?.With(session) : null) ?? session);
        foreach (var id in HasAccess(_connection) ? part.EndedAccess : [])
        {
            raw.sqlite3_bind_int64(_endAccess ??= Prepare("DELETE FROM access WHERE id = ?"), 1, id);
            CheckpointRows.Run(_connection, _endAccess);
        }

        foreach (var record in part.Access) Put(record);
    }

    // Compacted key history is deleted as its pages are needed. Deleting it all first would create a free list that
    // does not stay in SQLite's cache, and overwriting a page in the log makes SQLite rewrite all later frames.
    private void ReclaimHistoryPages(long bytes)
    {
        _truncate ??= Prepare(
            "DELETE FROM history WHERE first = (SELECT first FROM history ORDER BY first LIMIT 1) AND last < ?");
        while ((long)JournalFile.Scalar(_connection, "PRAGMA freelist_count")! * PageBytes < bytes)
        {
            raw.sqlite3_bind_int64(_truncate, 1, _historyFrom);
            CheckpointRows.Run(_connection, _truncate);
            if (raw.sqlite3_changes(_connection.Handle) == 0) return;
        }
    }

    /// <summary>Commits the changes, which durably advances the checkpoint to its new uid.</summary>
    /// <param name="head">The new metadata.</param>
    /// <param name="hurries">See <see cref="CheckpointWal.Sync"/>.</param>
    public void Finish(CheckpointHead head, bool hurries = false)
    {
        JournalFile.Execute(_connection, string.Create(
            CultureInfo.InvariantCulture, $"DELETE FROM history WHERE last < {_historyFrom}"));
        JournalFile.Execute(_connection, StampRows.DeleteCompacted);
        head.Write(_connection);
        CheckFreeSpace();
        // The commit survives a process crash at once, and a power loss once the write-ahead log is synced. Only then
        // may the log be copied into the file. The log may be restarted only after the file is synced too.
        JournalFile.Execute(_connection, "COMMIT");
        DurableFiles.FlushDirectory(_directory);
        _log.Sync(hurries);
        // Release the caches until the next checkpoint.
        _keys?.Dispose();
        _keys = null;
        JournalFile.Execute(_connection, "PRAGMA shrink_memory");
    }

    // Fails before the commit if the file cannot grow enough. A committed write-ahead log that cannot be copied into
    // the file would keep its disk space, whereas a rollback frees it.
    private void CheckFreeSpace()
    {
        var pages = (long)JournalFile.Scalar(_connection, "PRAGMA page_count")!;
        var grows = pages * (long)JournalFile.Scalar(_connection, "PRAGMA page_size")! - new FileInfo(Path).Length;
        // Some new pages may still be in SQLite's cache, and need space in the log first.
        if (grows + Math.Min(grows, CacheBytes) > new Volume(_directory).AvailableFreeSpace)
            throw new SqliteException("database or disk is full", raw.SQLITE_FULL);
    }

    /// <summary>
    /// R10: commits a part of a peer's state, so that it survives a process restart. A session may span several parts.
    /// If <paramref name="hurries"/> is set, it does not wait for the disk.
    /// </summary>
    /// <exception cref="FormatException">The file is receiving the state at another uid.</exception>
    public void Take(Uid at, StatePart part, bool hurries = false)
    {
        // A write-ahead log would have every page written twice. A rollback journal gets only the few that change.
        if (!_isTaking) JournalFile.Execute(_connection, "PRAGMA journal_mode = PERSIST");
        _isTaking = true;
        BeginChanges();
        var of = CheckpointReader.IncomingOf(_connection);
        if (of is null)
            JournalFile.Execute(_connection, string.Create(
                CultureInfo.InvariantCulture,
                $"CREATE TABLE incoming (uid INTEGER NOT NULL, keys INTEGER NOT NULL); "
                + $"INSERT INTO incoming VALUES ({at.Value}, 0)"));
        else if (of != at) throw new FormatException($"the file is receiving the state at uid {of}, not at uid {at}");
        Put(part);
        JournalFile.Execute(_connection, string.Create(
            CultureInfo.InvariantCulture, $"UPDATE incoming SET keys = keys + {part.KeyCount}"));
        JournalFile.Execute(_connection, "COMMIT");
        // Damage from a power loss is detected when the transfer ends. Dirty pages left in memory would delay the
        // journals whenever the whole disk is synced.
        _log.WriteBackFile(waits: !hurries);
    }

    /// <inheritdoc cref="CheckpointWal.Sync"/>
    public void Sync(bool hurries = false)
    {
        EndTaking();
        _log.Sync(hurries);
    }

    // The first statement deletes the rollback journal, and the last one creates the log.
    private void EndTaking()
    {
        if (!_isTaking) return;
        JournalFile.Execute(_connection, "PRAGMA journal_mode = DELETE");
        JournalFile.Execute(_connection, "PRAGMA journal_mode = WAL");
        FormatOf(_connection);
        _log.Reopen();
        _isTaking = false;
    }

    /// <summary>R10: computes the totals of all records in the file.</summary>
    /// <exception cref="FormatException">A record is damaged.</exception>
    public StateTotals Sum() => CheckpointReader.Sum(_connection);

    /// <summary>R10: turns a complete state transfer into the replica's own checkpoint.</summary>
    public void FinishIncoming(CheckpointHead head)
    {
        Begin(all: false);
        JournalFile.Execute(_connection, "DROP TABLE incoming");
        Finish(head);
    }

    /// <summary>Makes the file self-contained, so that it can be read on a read-only volume.</summary>
    public void MakeSingle()
    {
        JournalFile.Execute(_connection, "PRAGMA synchronous = FULL");
        JournalFile.Execute(_connection, "PRAGMA journal_mode = DELETE");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var statement in
            new[] { _session, _end, _lease, _endLease, _history, _truncate, _owner, _access, _endAccess })
            statement?.Dispose();
        _keys?.Dispose();
        try
        {
            // Roll back any open transaction, and let SQLite sync the pages that closing copies into the file.
            if (IsInTransaction) JournalFile.Execute(_connection, "ROLLBACK");
            JournalFile.Execute(_connection, "PRAGMA synchronous = FULL");
        }
        catch (SqliteException)
        {
            // The disk failed. The log remains and is read at the next start.
        }

        _connection.Dispose();
        _log.Dispose();
    }

    private void Put(LeaseRecord lease)
    {
        _lease ??= Prepare("INSERT OR REPLACE INTO leases VALUES (?, ?, ?, ?, ?)");
        raw.sqlite3_bind_int64(_lease, 1, lease.Id);
        raw.sqlite3_bind_int64(_lease, 2, lease.Granted);
        raw.sqlite3_bind_int64(_lease, 3, lease.TimeToLive);
        raw.sqlite3_bind_int64(_lease, 4, (long)LeaseTable.ChecksumOf(lease));
        raw.sqlite3_bind_int64(_lease, 5, lease.CountedFrom);
        CheckpointRows.Run(_connection, _lease);
    }

    private void Put(in HistoryRow row)
    {
        var checksum = (long)row.Checksum;
        _history ??= Prepare("INSERT OR REPLACE INTO history VALUES (?, ?, ?, ?)");
        raw.sqlite3_bind_int64(_history, 1, row.First);
        raw.sqlite3_bind_int64(_history, 2, row.Last);
        CheckpointRows.BindBytes(_history, 3, row.Bytes.Span);
        raw.sqlite3_bind_int64(_history, 4, checksum);
        CheckpointRows.Run(_connection, _history);
        StampRows.Put(_connection, row, checksum);
    }

    private void Put(SessionRecord session)
    {
        var answers = SessionCodec.Encode(session.Answers);
        raw.sqlite3_bind_int64(_session, 1, session.Id);
        raw.sqlite3_bind_int64(_session, 2, session.LowWater);
        raw.sqlite3_bind_int64(_session, 3, session.Used);
        CheckpointRows.BindBytes(_session, 4, answers);
        raw.sqlite3_bind_int64(
            _session, 5,
            (long)SessionCodec.Checksum(session.Id, session.LowWater, session.Used, session.Owner, answers));
        CheckpointRows.Run(_connection, _session);
        if (session.Owner == 0) return;
        _owner ??= Prepare("UPDATE sessions SET owner = ? WHERE id = ?");
        raw.sqlite3_bind_int64(_owner, 1, session.Owner);
        raw.sqlite3_bind_int64(_owner, 2, session.Id);
        CheckpointRows.Run(_connection, _owner);
    }

    private void Put(AccessRecord record)
    {
        if (record.HasBcryptHash)
            JournalFile.Execute(_connection, $"PRAGMA user_version = {CheckpointSchema.FirstWithBcrypt}");
        _access ??= Prepare("INSERT OR REPLACE INTO access VALUES (?, ?, ?)");
        raw.sqlite3_bind_int64(_access, 1, record.Id);
        CheckpointRows.BindBytes(_access, 2, record.Bytes.Span);
        raw.sqlite3_bind_int64(_access, 3, (long)record.Digest);
        CheckpointRows.Run(_connection, _access);
    }

    private sqlite3_stmt Prepare(string sql) => CheckpointRows.Prepare(_connection, sql);
}
