using System.IO.Hashing;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using SQLitePCL;
using static RecoverKV.Actors.Storage.CheckpointRows;

namespace RecoverKV.Actors.Storage;

/// <summary>R13: a checkpoint's table of the stamps for each row of the key history. Release 0.5.0 ignores it, and may
/// replace those rows. Stamps therefore count only for the row whose checksum they name.</summary>
internal static class StampRows
{
    public const string Create = """
        CREATE TABLE IF NOT EXISTS stamps (
          first INTEGER PRIMARY KEY,
          history_checksum INTEGER NOT NULL,
          runs BLOB NOT NULL,
          checksum INTEGER NOT NULL
        )
        """;

    public const string DeleteCompacted =
        "DELETE FROM stamps WHERE first < IFNULL((SELECT MIN(first) FROM history), 1 << 62)";

    public static void Put(SqliteConnection connection, in HistoryRow row, long rowChecksum)
    {
        if (row.Stamps.Length == 0) return;
        var runs = StampCodec.Encode(row.Stamps);
        using var statement = Prepare(connection, "INSERT OR REPLACE INTO stamps VALUES (?, ?, ?, ?)");
        raw.sqlite3_bind_int64(statement, 1, row.First);
        raw.sqlite3_bind_int64(statement, 2, rowChecksum);
        BindBytes(statement, 3, runs);
        raw.sqlite3_bind_int64(statement, 4, (long)XxHash3.HashToUInt64(runs, rowChecksum));
        Run(connection, statement);
    }

    /// <summary>The statement for <see cref="Read"/>; null if the file lacks the table.</summary>
    public static sqlite3_stmt? Query(SqliteConnection connection) =>
        JournalFile.Scalar(connection, "SELECT COUNT(*) FROM sqlite_master WHERE name = 'stamps'") is 0L
            ? null
            : Prepare(connection, "SELECT history_checksum, runs, checksum FROM stamps WHERE first = ?");

    /// <exception cref="FormatException">They are damaged.</exception>
    public static StampRun[] Read(SqliteConnection connection, sqlite3_stmt? query, long first, long rowChecksum)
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
}
