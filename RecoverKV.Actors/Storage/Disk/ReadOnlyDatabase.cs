using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace RecoverKV.Actors.Storage.Disk;

/// <summary>Reads a SQLite database that nobody writes, including the write-ahead log that a crash has left. It takes
/// no lock, and creates, changes and deletes no file.</summary>
internal static class ReadOnlyDatabase
{
    /// <summary>The length of a database's write-ahead log; 0 if there is none.</summary>
    public static long LogLength(string file) => new FileInfo(file + "-wal") is { Exists: true } log ? log.Length : 0;

    /// <summary>Keeps a connection from copying and deleting the log if it is the last one to close.</summary>
    public static void SkipCopyOnClose(SqliteConnection connection) =>
        raw.sqlite3_db_config(connection.Handle, raw.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, out _);

    public static SqliteConnection Connect(string file)
    {
        // SQLite would delete the write-ahead log of an empty file.
        if (new FileInfo(file).Length == 0) throw new FormatException("it is empty");
        // SQLite looks for the log beside the target of a link.
        file = File.ResolveLinkTarget(file, returnFinalTarget: true)?.FullName ?? Path.GetFullPath(file);
        var path = file.Replace(Path.DirectorySeparatorChar, '/').Replace("%", "%25", StringComparison.Ordinal)
            .Replace("?", "%3F", StringComparison.Ordinal).Replace("#", "%23", StringComparison.Ordinal);
        var connection = new SqliteConnection(new SqliteConnectionStringBuilder
        {
            // An immutable database ignores its write-ahead log. Any other creates one if there is none.
            DataSource = $"file://{(path.StartsWith('/') ? "" : "/")}{path}"
                + (LogLength(file) == 0 ? "?immutable=1" : ""),
            Mode = SqliteOpenMode.ReadOnly,
            Pooling = false,
            Vfs = OperatingSystem.IsWindows() ? "win32-none" : "unix-none",
        }.ConnectionString);
        try
        {
            connection.Open();
            SkipCopyOnClose(connection);
            // In this mode, the index of the log is in memory and not in a file.
            JournalFile.Execute(connection, "PRAGMA locking_mode = EXCLUSIVE");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }
}
