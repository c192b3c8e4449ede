using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;

namespace RecoverKV.Actors.Storage;

/// <summary>A row of a journal that may be damaged.</summary>
/// <param name="Number">The number of the fact; 0 if it is unreadable, which ends the scan.</param>
/// <param name="Fact">The fact; null if it cannot be read.</param>
/// <param name="Trouble">Why the fact cannot be read.</param>
internal readonly record struct RescueRow(long Number, Fact? Fact, string? Trouble);

/// <summary>
/// R11: reads the readable rows of a journal in insertion order. It does not use the index, which may be damaged too.
/// </summary>
internal static class RescueJournal
{
    /// <summary>Whether an exception indicates unreadable data. Any other is transient or a bug.</summary>
    public static bool IsUnreadable(Exception exception) => JournalFile.IsOfTheDisk(exception)
        || exception is FormatException or InvalidCastException or SqliteException { SqliteErrorCode: NoSuchTable };

    private const int NoSuchTable = 1;

    /// <summary>The persistence id in the first row; null if there is no row or it cannot be read.</summary>
    public static string? ReplicaOf(SqliteConnection connection)
    {
        try
        {
            const string first = "SELECT persistence_id FROM journal ORDER BY ordering LIMIT 1";
            return JournalFile.Scalar(connection, first) as string;
        }
        catch (SqliteException e) when (IsUnreadable(e))
        {
            return null;
        }
    }

    /// <summary>
    /// Reads a replica's rows up to the first unreadable part of the file. The first few rows decide which replica owns
    /// the journal, because a single row may be corrupt.
    /// </summary>
    public static IEnumerable<RescueRow> Read(SqliteConnection connection, string persistenceId)
    {
        using var command = connection.CreateCommand();
        command.CommandText = """
            SELECT sequence_number, manifest, message FROM journal NOT INDEXED
            WHERE $id IN (SELECT persistence_id FROM journal ORDER BY ordering LIMIT 3) ORDER BY ordering
            """;
        command.Parameters.AddWithValue("$id", persistenceId);
        SqliteDataReader? reader = null;
        try
        {
            while (Next(command, ref reader) is { } row)
            {
                yield return row;
                if (row.Number == 0) yield break;
            }
        }
        finally
        {
            reader?.Dispose();
        }
    }

    private static RescueRow? Next(SqliteCommand command, ref SqliteDataReader? reader)
    {
        long number = 0;
        try
        {
            reader ??= command.ExecuteReader();
            if (!reader.Read()) return null;
            number = reader.GetInt64(0);
            return new RescueRow(number, FactCodec.Decode(reader.GetString(1), reader.GetFieldValue<byte[]>(2)), null);
        }
        catch (Exception e) when (IsUnreadable(e) || e is InvalidOperationException)
        {
            // SQLite's provider throws InvalidOperationException for a column that is NULL.
            return new RescueRow(number, null, e.OneLine());
        }
    }
}
