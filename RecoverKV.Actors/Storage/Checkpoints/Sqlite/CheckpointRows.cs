using System.IO.Hashing;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using SQLitePCL;

namespace RecoverKV.Actors.Storage.Checkpoints.Sqlite;

/// <summary>R10: reads the rows of a <see cref="SqliteCheckpoint"/>, and verifies their checksums.</summary>
internal static class CheckpointRows
{
    /// <summary>The first format with leases and key history, with many keys in a row, with the ages of leases, and
    /// with users.</summary>
    public const int FirstWithHistory = 2, FirstWithBlocks = 3, FirstWithLeaseAges = 4, FirstWithAccess = 5;

    public static long FormatOf(SqliteConnection connection) =>
        (long)JournalFile.Scalar(connection, "PRAGMA user_version")!;

    public static bool HasTable(SqliteConnection connection, string name) =>
        JournalFile.Scalar(connection, $"SELECT COUNT(*) FROM sqlite_master WHERE name = '{name}'") is not 0L;

    /// <summary>The blocks of keys, from the one that covers a key.</summary>
    /// <exception cref="FormatException">A row is damaged.</exception>
    internal static IEnumerable<ReadOnlyMemory<byte>> Blocks(SqliteConnection connection, ReadOnlyMemory<byte> from)
    {
        using var statement = Prepare(
            connection, "SELECT start, records, checksum FROM blocks WHERE start >= IFNULL("
            + "(SELECT MAX(start) FROM blocks WHERE start <= ?), x'') ORDER BY start");
        BindBytes(statement, 1, from.Span);
        while (NextRow(connection, statement))
        {
            var records = Blob(statement, 1).ToArray();
            if (XxHash3.HashToUInt64(records, (long)XxHash3.HashToUInt64(Blob(statement, 0)))
                != (ulong)Number(statement, 2))
                throw new FormatException("a key block is damaged");
            yield return records;
        }
    }

    /// <summary>The same for the formats that have one row per key.</summary>
    internal static IEnumerable<ReadOnlyMemory<byte>> SingleKeys(SqliteConnection connection, ReadOnlyMemory<byte> from)
    {
        using var statement = Prepare(
            connection, "SELECT key, value, uid, created, modified, version, lease, checksum FROM records "
            + "WHERE key > ? ORDER BY key");
        BindBytes(statement, 1, from.Span);
        while (NextRow(connection, statement))
        {
            var fields = new RecordFields(
                Number(statement, 2), Number(statement, 3), Number(statement, 4), Number(statement, 5),
                Number(statement, 6));
            var record = new KeyRecord(Blob(statement, 0).ToArray(), Blob(statement, 1).ToArray(), fields);
            if (KeySpace.DigestOf(record) != (ulong)Number(statement, 7))
                throw new FormatException($"the record of uid {fields.Uid} is damaged");
            var block = new byte[KeyBlock.MaxNumbers + record.Key.Length + record.Value.Length];
            yield return block.AsMemory(0, KeyBlock.Write(block, record.Key.Span, record.Value.Span, fields));
        }
    }

    /// <summary>The client leases after the given id, in id order; all of them if it is null.</summary>
    /// <exception cref="FormatException">A record is damaged.</exception>
    internal static IEnumerable<LeaseRecord> Leases(SqliteConnection connection, long? after = null)
    {
        var format = FormatOf(connection);
        if (format < FirstWithHistory) yield break;
        var countedFrom = format < FirstWithLeaseAges ? "0" : "counted_from";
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
        if (FormatOf(connection) < FirstWithHistory) yield break;
        using var statement = Prepare(
            connection, "SELECT first, last, changes, checksum FROM history WHERE last >= ?1 AND first >= IFNULL("
            + "(SELECT MAX(first) FROM history WHERE first <= ?1), 0) ORDER BY first");
        using var stamps = HasTable(connection, "stamps")
            ? Prepare(connection, "SELECT history_checksum, runs, checksum FROM stamps WHERE first = ?")
            : null;
        raw.sqlite3_bind_int64(statement, 1, from);
        while (NextRow(connection, statement))
        {
            var row = new HistoryRow(
                Number(statement, 0), Number(statement, 1), Blob(statement, 2).ToArray());
            if (row.Checksum != (ulong)Number(statement, 3))
                throw new FormatException($"the key history is damaged at change {row.First}");
            yield return row with { Stamps = Stamps(connection, stamps, row.First, Number(statement, 3)) };
        }
    }

    /// <summary>The sessions at or after the given id, in id order.</summary>
    /// <exception cref="FormatException">A record is damaged.</exception>
    internal static IEnumerable<SessionRecord> Sessions(SqliteConnection connection, long from = 0)
    {
        using var statement = Prepare(
            connection, "SELECT id, low_water, used, answers, checksum, "
                + (FormatOf(connection) < FirstWithAccess ? "0" : "owner")
                + " FROM sessions WHERE id >= ? ORDER BY id");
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
        if (FormatOf(connection) < FirstWithAccess) yield break;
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

    // Release 0.5.0 ignores the table of stamps, and may replace rows of the key history. Stamps therefore count only
    // for the row whose checksum they name.
    private static StampRun[] Stamps(SqliteConnection connection, sqlite3_stmt? query, long first, long rowChecksum)
    {
        if (query is null) return [];
        raw.sqlite3_reset(query);
        raw.sqlite3_bind_int64(query, 1, first);
        if (!NextRow(connection, query)) return [];
        var runs = Blob(query, 1).ToArray();
        if (XxHash3.HashToUInt64(runs, Number(query, 0)) != (ulong)Number(query, 2))
            throw new FormatException($"the key history is damaged at change {first}");
        return Number(query, 0) == rowChecksum ? UnknownFormatException.UnlessKnown(() => StampCodec.Decode(runs)) : [];
    }

    private static long Number(sqlite3_stmt statement, int column) => raw.sqlite3_column_int64(statement, column);

    // The span points into SQLite's memory, and is valid until the statement's next step.
    private static ReadOnlySpan<byte> Blob(sqlite3_stmt statement, int column) =>
        raw.sqlite3_column_blob(statement, column);

    private static bool NextRow(SqliteConnection connection, sqlite3_stmt statement)
    {
        var result = raw.sqlite3_step(statement);
        if (result is not (raw.SQLITE_ROW or raw.SQLITE_DONE)) throw Failure(connection, result);
        return result == raw.SQLITE_ROW;
    }

    /// <summary>Binds a blob, including an empty one, which SQLite would otherwise store as NULL.</summary>
    private static void BindBytes(sqlite3_stmt statement, int index, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) raw.sqlite3_bind_zeroblob(statement, index, 0);
        else raw.sqlite3_bind_blob(statement, index, bytes);
    }

    private static sqlite3_stmt Prepare(SqliteConnection connection, string sql)
    {
        var result = raw.sqlite3_prepare_v2(connection.Handle, sql, out var statement);
        return result == raw.SQLITE_OK ? statement : throw Failure(connection, result);
    }

    private static SqliteException Failure(SqliteConnection connection, int result) =>
        new(raw.sqlite3_errmsg(connection.Handle).utf8_to_string(), result & 0xFF, result);
}
