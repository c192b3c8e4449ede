using System.Diagnostics;
using Akka.Persistence;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.Storage.Journal;
using SQLitePCL;

namespace RecoverKV.Actors.Storage;

/// <summary>The table of journal events, with the columns of Akka.Persistence.Sql, over a connection that it owns. Not
/// thread-safe.</summary>
internal sealed class JournalTable : IDisposable
{
    private const long SynchronousFull = 2;

    private const int LargeAppend = 256 * 1024;

    private const string InsertText = """
        INSERT INTO journal
          (deleted, persistence_id, sequence_number, created, tags, message, identifier, manifest, writer_uuid)
        VALUES (0, ?, ?, ?, '', ?, ?, ?, ?)
        """;

    private readonly SqliteConnection _connection;
    private readonly WriteAheadLog? _log;
    private readonly JournalCount? _count;
    private sqlite3_stmt? _insert;
    private bool _hasCommitted;

    /// <summary>One event.</summary>
    /// <param name="Number">Its sequence number: the number of the fact.</param>
    /// <param name="Fact">The payload.</param>
    /// <param name="Writer">The run of the replica that wrote it.</param>
    public readonly record struct Row(long Number, Fact Fact, string Writer);

    /// <summary>
    /// Takes ownership of an open connection and, for a writer, of its write-ahead log and count file.
    /// </summary>
    public JournalTable(SqliteConnection connection, WriteAheadLog? log = null, JournalCount? count = null) =>
        (_connection, _log, _count) = (connection, log, count);

    /// <summary>Whether commits use <see cref="WalDataSync"/>.</summary>
    public bool SyncsDataOnly { get; private set; }

    /// <summary>Atomically appends events whose payloads are facts, with the connection's durability.</summary>
    /// <returns>The encoded size of the facts in bytes.</returns>
    public long Append(ReadOnlySpan<IPersistentRepresentation> events)
    {
        using var gathered = SyncsDataOnly ? WalDataSync.GatherWrites() : null;
        // A single statement needs no explicit transaction.
        long bytes = 0;
        using var transaction = events.Length > 1 ? _connection.BeginTransaction() : null;
        foreach (var appended in events) bytes += InsertWhenUnlocked(appended);
        transaction?.Commit();
        if (!_hasCommitted && bytes > 0)
        {
            _hasCommitted = true;
            SyncsDataOnly = JournalFile.Scalar(_connection, "PRAGMA synchronous") is SynchronousFull
                && WalDataSync.TryUse(_connection);
        }

        if (events is [.., var last]) _count?.Write(last.PersistenceId, last.SequenceNr);
        _log?.Logged(bytes);
        if (bytes > LargeAppend) ReleaseMemory();
        return bytes;
    }

    // Waits for another connection's lock as a SqliteCommand does.
    private int InsertWhenUnlocked(IPersistentRepresentation appended)
    {
        var begun = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                return Insert(appended);
            }
            catch (SqliteException e) when (e.SqliteErrorCode == raw.SQLITE_BUSY
                && Stopwatch.GetElapsedTime(begun) < AkkaConfig.BusyTimeout)
            {
                Thread.Sleep(150);
            }
        }
    }

    // Uses SQLite's own interface, because a SqliteCommand allocates a kilobyte and needs the event in an array.
    private int Insert(IPersistentRepresentation appended)
    {
        if (_insert is null)
        {
            Check(raw.sqlite3_prepare_v2(_connection.Handle, InsertText, out var prepared));
            _insert = prepared;
        }

        var fact = (Fact)appended.Payload;
        var message = FactCodec.EncodeTemporarily(fact);
        try
        {
            Check(raw.sqlite3_bind_text(_insert, 1, appended.PersistenceId));
            Check(raw.sqlite3_bind_int64(_insert, 2, appended.SequenceNr));
            Check(raw.sqlite3_bind_int64(_insert, 3, DateTime.UtcNow.Ticks));
            Check(raw.sqlite3_bind_blob(_insert, 4, message));
            Check(raw.sqlite3_bind_int64(_insert, 5, FactSerializer.Id));
            Check(raw.sqlite3_bind_text(_insert, 6, FactCodec.Manifest(fact)));
            Check(raw.sqlite3_bind_text(_insert, 7, appended.WriterGuid));
            Check(raw.sqlite3_step(_insert));
        }
        finally
        {
            raw.sqlite3_reset(_insert);
        }

        return message.Length;
    }

    private void Check(int result) => SqliteException.ThrowExceptionForRC(result, _connection.Handle);

    // The prepared statement and the page cache would each keep a copy, in every replica of the node.
    private void ReleaseMemory()
    {
        _insert?.Dispose();
        _insert = null;
        JournalFile.Execute(_connection, "PRAGMA shrink_memory");
    }

    /// <inheritdoc cref="WriteAheadLog.Recover"/>
    public void Recover() => _log?.Recover();

    /// <summary>Copies the write-ahead log into the file when due. Rarely blocks on the disk.</summary>
    public void MoveLog() => _log?.Run();

    /// <summary>Copies the whole write-ahead log synchronously, so that later writes reuse its space.</summary>
    public void MoveWholeLog() => _log?.RunWhole();

    /// <inheritdoc cref="WriteAheadLog.Restart"/>
    public void RestartLog() => _log?.Restart();

    /// <summary>
    /// Replaces every page of the journal in one transaction. It reads only the events that a replay needs, and
    /// does not depend on the structure of the rest. The file keeps its name and its other connections.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="persistenceId">The replica's name in the journal.</param>
    /// <param name="from">The log as of a durable checkpoint that keeps no entries for peers.</param>
    /// <param name="last">The number of the last event.</param>
    /// <exception cref="FormatException">A needed event is damaged. Nothing has changed.</exception>
    public void Rewrite(string path, string persistenceId, LogBase from, long last)
    {
        var temporary = path + CheckpointFile.Anew;
        try
        {
            JournalFile.Create(temporary);
            using var copy = new JournalTable(JournalFile.ConnectForWriting(
                temporary, Durability.Os, "PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF"));
            void Add(Row row) =>
                copy.Append([new Persistent(row.Fact, row.Number, persistenceId, "", false, null, row.Writer)]);

            // Only the number of this event matters (R11), so the checkpoint's promise takes its place.
            if (from.FirstFact < from.ReplayFrom) Add(new Row(from.FirstFact, from.Promised, $"{Guid.NewGuid()}"));
            var order = new EventOrder(from.ReplayFrom - 1);
            foreach (var row in last < from.ReplayFrom ? [] : Read(persistenceId, from.ReplayFrom, last))
            {
                order.Add(row);
                Add(row);
            }

            order.End(last);
            copy.RecordTruncation(persistenceId, from.FirstFact, from.Compacted.Value);
            copy._connection.BackupDatabase(_connection);
        }
        finally
        {
            JournalFile.Delete(temporary);
        }

        RestartLog();
        _log?.Erase();
    }

    /// <summary>The number of the last event; 0 if there is none.</summary>
    public long Highest(string persistenceId) => Highest(_connection, persistenceId);

    /// <inheritdoc cref="Highest(string)"/>
    public static long Highest(SqliteConnection connection, string persistenceId)
    {
        using var command = connection.CreateCommand();
        command.CommandText = "SELECT COALESCE(MAX(sequence_number), 0) FROM journal WHERE persistence_id = $id";
        command.Parameters.AddWithValue("$id", persistenceId);
        return (long)command.ExecuteScalar()!;
    }

    /// <summary>The events with numbers from <paramref name="first"/> to <paramref name="last"/>, in order.</summary>
    /// <exception cref="FormatException">An event is damaged.</exception>
    public IEnumerable<Row> Read(string persistenceId, long first, long last) =>
        Read(_connection, persistenceId, first, last);

    /// <inheritdoc cref="Read(string, long, long)"/>
    public static IEnumerable<Row> Read(SqliteConnection connection, string persistenceId, long first, long last)
    {
        using var command = connection.CreateCommand();
        command.CommandText = """
            SELECT sequence_number, manifest, message, writer_uuid FROM journal
            WHERE persistence_id = $id AND sequence_number BETWEEN $first AND $last AND deleted = 0
            ORDER BY sequence_number
            """;
        command.Parameters.AddWithValue("$id", persistenceId);
        command.Parameters.AddWithValue("$first", first);
        command.Parameters.AddWithValue("$last", last);
        using var reader = command.ExecuteReader();
        while (reader.Read())
        {
            var fact = FactCodec.Decode(reader.GetString(1), reader.GetFieldValue<byte[]>(2));
            yield return new Row(reader.GetInt64(0), fact, reader.GetString(3));
        }
    }

    /// <summary>Checks that the index leads to the right rows, because another event has a valid checksum too.
    /// </summary>
    /// <exception cref="FormatException">It does not.</exception>
    public static void CheckIndex(SqliteConnection connection, string persistenceId, long first, long last)
    {
        using var command = connection.CreateCommand();
        command.CommandText = """
            SELECT entry.sequence_number FROM journal entry CROSS JOIN journal event ON event.ordering = entry.ordering
            WHERE entry.persistence_id = $id AND entry.sequence_number BETWEEN $first AND $last
              AND event.sequence_number IS NOT entry.sequence_number
            """;
        command.Parameters.AddWithValue("$id", persistenceId);
        command.Parameters.AddWithValue("$first", first);
        command.Parameters.AddWithValue("$last", last);
        if (command.ExecuteScalar() is long number) throw new FormatException($"event {number} has a wrong number");
    }

    /// <summary>
    /// R10: the recorded truncation point, or (1, 0) if there is none. Facts below <c>Before</c> may have been deleted.
    /// A start therefore requires a checkpoint that needs none of them and covers all entries up to the uid <c>To</c>.
    /// </summary>
    public (long Before, long To) TruncationPoint(string persistenceId) => TruncationPoint(_connection, persistenceId);

    /// <inheritdoc cref="TruncationPoint(string)"/>
    public static (long Before, long To) TruncationPoint(SqliteConnection connection, string persistenceId)
    {
        using var command = connection.CreateCommand();
        command.CommandText = "SELECT COUNT(*) FROM sqlite_master WHERE name = 'forgotten'";
        if (command.ExecuteScalar() is 0L) return (1, 0);
        command.CommandText = "SELECT before, uid FROM forgotten WHERE persistence_id = $id";
        command.Parameters.AddWithValue("$id", persistenceId);
        using var reader = command.ExecuteReader();
        return reader.Read() ? (reader.GetInt64(0), reader.GetInt64(1)) : (1, 0);
    }

    /// <summary>
    /// R10: records that facts below a number are obsolete, because a durable checkpoint has all entries up to a uid.
    /// <see cref="Truncate"/> deletes them.
    /// </summary>
    public void RecordTruncation(string persistenceId, long before, long to)
    {
        if (TruncationPoint(persistenceId) is var known && known.Before >= before && known.To >= to) return;
        using var transaction = _connection.BeginTransaction();
        using var command = _connection.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = """
            CREATE TABLE IF NOT EXISTS forgotten (
              persistence_id TEXT PRIMARY KEY NOT NULL, before INTEGER NOT NULL, uid INTEGER NOT NULL);
            INSERT INTO forgotten VALUES ($id, $before, $to) ON CONFLICT (persistence_id)
              DO UPDATE SET before = MAX(before, excluded.before), uid = MAX(uid, excluded.uid)
            """;
        command.Parameters.AddWithValue("$id", persistenceId);
        command.Parameters.AddWithValue("$before", before);
        command.Parameters.AddWithValue("$to", to);
        command.ExecuteNonQuery();
        transaction.Commit();
    }

    /// <summary>
    /// R10: deletes a batch of the oldest facts. Their space is reused, and any excess is released. The deletion is not
    /// synced, so a power loss may undo it. Returns false if there was nothing left to do.
    /// </summary>
    /// <param name="persistenceId">The replica's name in the journal.</param>
    /// <param name="before">Only facts below this number are deleted.</param>
    /// <param name="next">The approximate number of bytes that will be written soon.</param>
    /// <param name="bytes">The approximate number of bytes to delete.</param>
    public bool Truncate(string persistenceId, long before, long next, long bytes = TruncateStepBytes)
    {
        var last = LastOfSome(persistenceId, before, bytes);
        if (last == 0 && !HasExcessFreePages(next))
        {
            // Make a copy of the write-ahead log due, because the file shrinks only then.
            if (_givesBack) _log?.Logged(WriteAheadLog.Interval);
            return _givesBack = false;
        }

        var synchronous = JournalFile.Scalar(_connection, "PRAGMA synchronous");
        JournalFile.Execute(_connection, "PRAGMA synchronous = NORMAL");
        try
        {
            using var command = _connection.CreateCommand();
            command.CommandText = "DELETE FROM journal WHERE persistence_id = $id AND sequence_number <= $last";
            command.Parameters.AddWithValue("$id", persistenceId);
            command.Parameters.AddWithValue("$last", last);
            command.ExecuteNonQuery();
            if (HasExcessFreePages(next))
            {
                _givesBack = true;
                JournalFile.Execute(_connection, $"PRAGMA incremental_vacuum({GivenBack})");
                _log?.Logged(GivenBack * PageSize);
            }
        }
        finally
        {
            JournalFile.Execute(_connection, $"PRAGMA synchronous = {synchronous}");
        }

        _log?.Logged(bytes / 16);
        return true;
    }

    private bool _givesBack;

    // Whether the free pages exceed both the upcoming writes and half of the file, or exceed their share of the
    // volume's free space.
    private bool HasExcessFreePages(long next)
    {
        if (JournalFile.Scalar(_connection, "PRAGMA freelist_count") is not long free || free < GivenBack
            || JournalFile.Scalar(_connection, "PRAGMA auto_vacuum") is 0L
            || JournalFile.Scalar(_connection, "PRAGMA page_count") is not long all) return false;
        if (free > Math.Max(Math.Min(next, MaxSpare) / PageSize, all / 2)) return true;
        var volume = new Volume(Path.GetDirectoryName(_connection.DataSource)!);
        return free * PageSize > volume.AvailableFreeSpace / SpareShare;
    }

    private const int PageSize = 4096;

    // Free pages are limited to the volume's free space divided by this.
    private const int SpareShare = 4;

    /// <summary>The approximate bytes deleted in one step. Heavy writes make the steps larger.</summary>
    internal const int TruncateStepBytes = 1024 * 1024;
    private const int MaxTruncatedRows = 512;

    // The pages released in one step. Each is read from the end of the file and written elsewhere.
    private const int GivenBack = 64;

    // The most free space that is kept for writes until the next checkpoint.
    private const long MaxSpare = 64 * 1024 * 1024;

    private long LastOfSome(string persistenceId, long before, long most)
    {
        using var command = _connection.CreateCommand();
        command.CommandText = """
            SELECT sequence_number, LENGTH(message) FROM journal
            WHERE persistence_id = $id AND sequence_number < $before ORDER BY sequence_number LIMIT $most
            """;
        command.Parameters.AddWithValue("$id", persistenceId);
        command.Parameters.AddWithValue("$before", before);
        command.Parameters.AddWithValue("$most", MaxTruncatedRows);
        using var reader = command.ExecuteReader();
        var (last, bytes) = (0L, 0L);
        while (bytes < most && reader.Read()) (last, bytes) = (reader.GetInt64(0), bytes + reader.GetInt64(1));
        return last;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _log?.Dispose();
        _count?.Dispose();
        _insert?.Dispose();
        _connection.Dispose();
    }
}
