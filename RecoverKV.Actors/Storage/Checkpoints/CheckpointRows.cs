using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using SQLitePCL;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: reads the rows of a <see cref="CheckpointFile"/> and verifies their checksums. Thread-safe, as long as each
/// connection is used by one thread at a time.
/// </summary>
internal static class CheckpointRows
{
    private const string Blocks = "SELECT start, records, checksum FROM blocks";

    internal delegate void KeyAction(
        ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields, ulong digest);

    /// <summary>Visits the keys in order, without copying them.</summary>
    /// <exception cref="FormatException">A record is damaged.</exception>
    internal static void ForEachKey(SqliteConnection connection, KeyAction action)
    {
        if (CheckpointFile.FormatOf(connection) < CheckpointFile.FirstWithBlocks)
        {
            foreach (var record in Keys(connection, null))
                action(record.Key.Span, record.Value.Span, record.Fields, KeySpace.DigestOf(record));
            return;
        }

        using var statement = Prepare(connection, Blocks + " ORDER BY start");
        while (NextRow(connection, statement))
        {
            var block = Block(statement);
            while (block.Next())
            {
                var fields = block.Fields;
                action(block.Key, block.Value, fields, KeySpace.DigestOf(block.Key, block.Value, fields));
            }
        }
    }

    /// <summary>The keys after the given key, in order; all keys if it is null.</summary>
    /// <exception cref="FormatException">A record is damaged.</exception>
    internal static IEnumerable<KeyRecord> Keys(SqliteConnection connection, ReadOnlyMemory<byte>? after)
    {
        if (CheckpointFile.FormatOf(connection) < CheckpointFile.FirstWithBlocks) return RowKeys(connection, after);
        return KeyRows(connection, after ?? default).SelectMany(row => new KeyBlock(row.Records.Span).ToRecords());
    }

    /// <summary>The same as rows, of a file that has blocks. The first may be the end of a stored one.</summary>
    /// <exception cref="FormatException">A row is damaged.</exception>
    internal static IEnumerable<KeyRow> KeyRows(SqliteConnection connection, ReadOnlyMemory<byte> after)
    {
        using var statement = Prepare(
            connection, Blocks + " WHERE start >= (SELECT MAX(start) FROM blocks WHERE start <= ?) ORDER BY start");
        BindBytes(statement, 1, after.Span);
        while (NextRow(connection, statement))
        {
            var block = Block(statement);
            var records = block.Remaining;
            while (block.Next() && block.Key.SequenceCompareTo(after.Span) <= 0) records = block.Remaining;
            if (!records.IsEmpty) yield return KeyRow.Of(records.ToArray());
        }
    }

    // Reads the older formats, which have one row per key.
    private static IEnumerable<KeyRecord> RowKeys(SqliteConnection connection, ReadOnlyMemory<byte>? after)
    {
        using var statement = Prepare(
            connection, "SELECT key, value, uid, created, modified, version, lease, checksum FROM records"
            + (after is null ? "" : " WHERE key > ?") + " ORDER BY key");
        if (after is { } key) BindBytes(statement, 1, key.Span);
        while (NextRow(connection, statement))
        {
            var fields = new RecordFields(
                Number(statement, 2), Number(statement, 3), Number(statement, 4), Number(statement, 5),
                Number(statement, 6));
            var record = new KeyRecord(Blob(statement, 0).ToArray(), Blob(statement, 1).ToArray(), fields);
            if (KeySpace.DigestOf(record) != (ulong)Number(statement, 7))
                throw new FormatException($"the record of uid {fields.Uid} is damaged");
            yield return record;
        }
    }

    /// <summary>
    /// Reads a row whose first columns are the start key, the records and the checksum. The result is valid until the
    /// statement's next step.
    /// </summary>
    /// <exception cref="FormatException">The data is damaged.</exception>
    internal static KeyBlock Block(sqlite3_stmt statement)
    {
        var records = Blob(statement, 1);
        return KeyBlock.Checksum(Blob(statement, 0), records) == (ulong)Number(statement, 2)
            ? new KeyBlock(records)
            : throw new FormatException("a key block is damaged");
    }

    /// <summary>The last key; null if there is none.</summary>
    internal static byte[]? LastKey(SqliteConnection connection)
    {
        using var statement = Prepare(connection, Blocks + " ORDER BY start DESC LIMIT 1");
        if (!NextRow(connection, statement)) return null;
        var block = Block(statement);
        while (block.Next()) { }
        return block.Key.IsEmpty ? null : block.Key.ToArray();
    }

    /// <summary>The client leases after the given id, in id order; all of them if it is null.</summary>
    /// <exception cref="FormatException">A record is damaged.</exception>
    internal static IEnumerable<LeaseRecord> Leases(SqliteConnection connection, long? after = null)
    {
        var format = CheckpointFile.FormatOf(connection);
        if (format == 1) yield break;
        var countedFrom = format < CheckpointSchema.FirstWithLeaseAges ? "0" : "counted_from";
        using var statement = Prepare(
            connection, $"SELECT id, granted, time_to_live, checksum, {countedFrom} FROM leases"
                + (after is null ? "" : " WHERE id > ?") + " ORDER BY id");
        if (after is { } last) raw.sqlite3_bind_int64(statement, 1, last);
        while (NextRow(connection, statement))
        {
            var lease = new LeaseRecord(
                Number(statement, 0), Number(statement, 1), Number(statement, 2), Number(statement, 4));
            // This also detects duplicates from a damaged B-tree.
            if (lease.Id <= after || LeaseTable.ChecksumOf(lease) != (ulong)Number(statement, 3))
                throw new FormatException($"lease {lease.Id} is damaged");
            after = lease.Id;
            yield return lease;
        }
    }

    /// <summary>The key history, starting at a change number. The first row may begin before that change.</summary>
    /// <exception cref="FormatException">A row is damaged.</exception>
    internal static IEnumerable<HistoryRow> History(SqliteConnection connection, long from = 0)
    {
        if (CheckpointFile.FormatOf(connection) == 1) yield break;
        using var statement = Prepare(
            connection, "SELECT first, last, changes, checksum FROM history WHERE last >= ?1 AND first >= IFNULL("
            + "(SELECT MAX(first) FROM history WHERE first <= ?1), 0) ORDER BY first");
        using var stamps = StampRows.Query(connection);
        raw.sqlite3_bind_int64(statement, 1, from);
        while (NextRow(connection, statement))
        {
            var row = new HistoryRow(
                Number(statement, 0), Number(statement, 1), Blob(statement, 2).ToArray());
            if (row.Checksum != (ulong)Number(statement, 3))
                throw new FormatException($"the key history is damaged at change {row.First}");
            yield return row with { Stamps = StampRows.Read(connection, stamps, row.First, Number(statement, 3)) };
        }
    }

    /// <summary>The sessions at or after the given id, in id order.</summary>
    /// <exception cref="FormatException">A record is damaged.</exception>
    internal static IEnumerable<SessionRecord> Sessions(SqliteConnection connection, long from = 0)
    {
        using var statement = Prepare(
            connection, "SELECT id, low_water, used, answers, checksum, "
                + (CheckpointFile.HasAccess(connection) ? "owner" : "0") + " FROM sessions WHERE id >= ? ORDER BY id");
        raw.sqlite3_bind_int64(statement, 1, from);
        long? before = null;
        while (NextRow(connection, statement))
        {
            var answers = Blob(statement, 3).ToArray();
            var (id, lowWater, used) = (Number(statement, 0), Number(statement, 1), Number(statement, 2));
            var (checksum, owner) = ((ulong)Number(statement, 4), Number(statement, 5));
            if (id <= before || SessionCodec.Checksum(id, lowWater, used, owner, answers) != checksum)
                throw new FormatException($"session {id} is damaged");
            before = id;
            yield return new SessionRecord(
                id, lowWater, used, UnknownFormatException.UnlessKnown(() => SessionCodec.Decode(answers)), owner);
        }
    }

    /// <summary>The records of users and roles after the given id, in id order.</summary>
    /// <exception cref="FormatException">A record is damaged.</exception>
    internal static IEnumerable<AccessRecord> Access(SqliteConnection connection, long after = 0)
    {
        if (!CheckpointFile.HasAccess(connection)) yield break;
        using var statement = Prepare(connection, "SELECT id, record, checksum FROM access WHERE id > ? ORDER BY id");
        raw.sqlite3_bind_int64(statement, 1, after);
        while (NextRow(connection, statement))
        {
            var record = new AccessRecord(Number(statement, 0), Blob(statement, 1).ToArray());
            if (record.Id <= after || record.Digest != (ulong)Number(statement, 2))
                throw new FormatException($"record {record.Id} of the users and roles is damaged");
            after = record.Id;
            yield return record;
        }
    }

    /// <summary>The session with the given id; null if there is none.</summary>
    internal static SessionRecord? Session(SqliteConnection connection, long id) =>
        Sessions(connection, id).FirstOrDefault() is { } session && session.Id == id ? session : null;

    internal static long Number(sqlite3_stmt statement, int column) => Number(statement.DangerousGetHandle(), column);

    // The span points into SQLite's memory, and is valid until the statement's next step.
    internal static ReadOnlySpan<byte> Blob(sqlite3_stmt statement, int column)
    {
        var row = statement.DangerousGetHandle();
        var bytes = Blob(row, column);
        return bytes == 0 ? default : MemoryMarshal.CreateReadOnlySpan(
            ref Unsafe.AddByteOffset(ref Unsafe.NullRef<byte>(), bytes), Length(row, column));
    }

    // These run for millions of rows, so they bypass the per-call overhead of the SQLite wrapper.
    [SuppressGCTransition]
    [DllImport(Disk.SqliteLibrary.Name, EntryPoint = "sqlite3_column_blob")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Blob(nint statement, int column);

    [SuppressGCTransition]
    [DllImport(Disk.SqliteLibrary.Name, EntryPoint = "sqlite3_column_bytes")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Length(nint statement, int column);

    [SuppressGCTransition]
    [DllImport(Disk.SqliteLibrary.Name, EntryPoint = "sqlite3_column_int64")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern long Number(nint statement, int column);

    internal static bool NextRow(SqliteConnection connection, sqlite3_stmt statement)
    {
        var result = raw.sqlite3_step(statement);
        if (result is not (raw.SQLITE_ROW or raw.SQLITE_DONE)) throw Failure(connection, result);
        return result == raw.SQLITE_ROW;
    }

    /// <summary>Binds a blob, including an empty one, which SQLite would otherwise store as NULL.</summary>
    internal static void BindBytes(sqlite3_stmt statement, int index, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) raw.sqlite3_bind_zeroblob(statement, index, 0);
        else raw.sqlite3_bind_blob(statement, index, bytes);
    }

    internal static sqlite3_stmt Prepare(SqliteConnection connection, string sql)
    {
        var result = raw.sqlite3_prepare_v2(connection.Handle, sql, out var statement);
        return result == raw.SQLITE_OK ? statement : throw Failure(connection, result);
    }

    /// <summary>Runs a statement that returns no rows, and resets it.</summary>
    internal static void Run(SqliteConnection connection, sqlite3_stmt statement)
    {
        var result = raw.sqlite3_step(statement);
        raw.sqlite3_reset(statement);
        if (result != raw.SQLITE_DONE) throw Failure(connection, result);
    }

    private static SqliteException Failure(SqliteConnection connection, int result) =>
        new(raw.sqlite3_errmsg(connection.Handle).utf8_to_string(), result & 0xFF, result);
}
