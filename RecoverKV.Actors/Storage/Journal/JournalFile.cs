using System.Data.Common;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Akka.Actor.Setup;
using Akka.Persistence.Sql.Config;
using LinqToDB;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.DataDirectory;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage;

/// <summary>The SQLite file of a replica's journal, with the table of Akka.Persistence.Sql.</summary>
internal static class JournalFile
{
    /// <summary>The file name in the data directory.</summary>
    public const string Name = "journal.db";

    /// <summary>
    /// Up to this size, the whole file is checked at start-up. Checking a larger one would take seconds, so its damage
    /// is left to the replay, which verifies the checksum of each event that it reads.
    /// </summary>
    internal const long FullCheckLimit = 32L * 1024 * 1024;

    private const int SqliteError = 1;
    private const int SqliteBusy = 5;
    private const int SqliteIoWrite = 778;
    private const int SqliteIo = 10;
    private const int SqliteCorrupt = 11;
    private const int SqliteReadOnly = 8;
    private const int SqliteMoved = 1032;
    private const int SqliteFull = 13;
    private const int SqliteCannotOpen = 14;
    private const int SqliteConstraint = 19;
    private const int SqliteMismatch = 20;
    private const int SqliteNotADatabase = 26;

    // The offsets of the write and read versions in SQLite's header. Version 2 means WAL mode. Version 1 means no WAL,
    // as in copies made by some tools.
    private const int WriteVersion = 18, ReadVersion = 19;
    internal const int HeaderBytes = ReadVersion + 1;

    // On macOS, SQLite flushes the drive's cache only with these. They have no effect on other systems.
    private const string FullSync = "PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON";

    /// <summary>
    /// The plugin's table, without the indexes for queries by tag and time, and without the unused counter that would
    /// cost each commit a page write.
    /// </summary>
    private const string Schema = """
        CREATE TABLE journal (
          ordering INTEGER PRIMARY KEY NOT NULL,
          deleted BOOLEAN NOT NULL,
          persistence_id VARCHAR(255) NOT NULL,
          sequence_number BIGINT NOT NULL,
          created BIGINT NOT NULL,
          tags VARCHAR(100),
          message BLOB NOT NULL,
          identifier INTEGER,
          manifest VARCHAR(500),
          writer_uuid VARCHAR(128)
        );
        CREATE UNIQUE INDEX journal_uq ON journal (persistence_id, sequence_number);
        """;

    /// <summary>The connection options of the journal plugin. Specs may add PRAGMAs for each connection.</summary>
    internal static DataOptions DataOptions(string path, Durability durability, string pragmas = "")
    {
        var setUp = SetUp(durability, pragmas);
        return new DataOptions().UseConnectionString(ProviderName.SQLiteMS, ConnectionString(path))
            .UseAfterConnectionOpened(
                connection => Execute(connection, setUp),
                (connection, _) =>
                {
                    // SQLite has no asynchronous I/O, so the provider's asynchronous methods would block too.
                    Execute(connection, setUp);
                    return Task.CompletedTask;
                });
    }

    /// <summary>The setups that give an actor system its journal and its checkpoint.</summary>
    internal static Setup[] Setups(
        string path, Durability durability, string pragmas = "", Func<KeyValueState>? newState = null,
        long walQuota = WriteAheadLog.MaxBytes) =>
    [
        // Only the base plugin reads these. It generates code, and the native program leaves it out.
        .. RuntimeFeature.IsDynamicCodeSupported
            ? [new DataOptionsSetup(DataOptions(path, durability, pragmas))]
            : Array.Empty<Setup>(),
        new ReplicaJournalSetup(path, durability, pragmas, walQuota),
        new CheckpointSetup(path, newState ?? (() => new KeyValueState())),
    ];

    /// <summary>
    /// Opens a connection that writes events or copies the write-ahead log. Its commits never copy the log.
    /// </summary>
    internal static SqliteConnection ConnectForWriting(string path, Durability durability, string pragmas)
    {
        var setUp = $"{SetUp(durability, pragmas)}; PRAGMA wal_autocheckpoint = 0";
        return Open(ConnectionString(path, pooling: false), setUp);
    }

    /// <summary>Opens a connection. Even one that only reads may sync: the last one to close copies the write-ahead log
    /// into the database.</summary>
    internal static SqliteConnection Connect(
        string path, SqliteOpenMode mode = SqliteOpenMode.ReadWrite, bool pooling = true) =>
        Open(ConnectionString(path, mode, pooling), FullSync);

    private static SqliteConnection Open(string connectionString, string pragmas)
    {
        var connection = new SqliteConnection(connectionString);
        try
        {
            connection.Open();
            Execute(connection, pragmas);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    // full: each commit is synced. os: SQLite syncs only when it copies the write-ahead log into the file, so a power
    // loss may lose the last events, but never damages the file.
    private static string SetUp(Durability durability, string pragmas) =>
        $"{FullSync}; PRAGMA synchronous = {(durability == Durability.Full ? "FULL" : "NORMAL")}; "
        + $"PRAGMA wal_autocheckpoint = 2000; PRAGMA journal_size_limit = 67108864; {pragmas}";

    /// <summary>Describes a journal exception for the operator; null if it does not indicate bad data.</summary>
    public static NodeFailedException? Damage(string path, Exception exception)
    {
        for (var cause = exception; cause is not null; cause = cause.InnerException)
        {
            if (cause is NodeFailedException known) return known;
            if (IsOfTheDisk(cause)) return Damaged(path, cause.Message, exception);
            // Data written incorrectly or by a newer build is not disk damage.
            if (cause is UnknownFormatException or SerializationException or InvariantViolationException
                or InvalidCastException or SqliteException { SqliteErrorCode: SqliteError })
                return new NodeFailedException(Damaged(path, cause.Message, exception).Message, exception);
        }

        return null;
    }

    /// <summary>
    /// Describes a failed replay for the operator. The message calls the journal damaged, unless the cause may be
    /// transient (I/O, memory or a timeout). Only disk damage yields a <see cref="DamagedDataException"/>, which allows
    /// quarantine.
    /// </summary>
    internal static NodeFailedException NotReplayed(string path, Exception exception)
    {
        if (Damage(path, exception) is { } damage) return damage;
        var cause = exception.GetBaseException();
        return cause is SqliteException { SqliteErrorCode: not SqliteConstraint } or IOException
            or UnauthorizedAccessException
            or OutOfMemoryException or TimeoutException or Akka.Persistence.RecoveryTimedOutException
            ? new NodeFailedException($"{path} cannot be replayed: {Unread(path, cause)}", exception)
            : new NodeFailedException(Damaged(path, cause.Message, exception).Message, exception);
    }

    /// <summary>Whether the disk returned corrupt data. Any other failure may be a bug or transient.</summary>
    internal static bool IsOfTheDisk(Exception exception) =>
        exception is FormatException and not UnknownFormatException
            or SqliteException { SqliteErrorCode: SqliteCorrupt or SqliteNotADatabase or SqliteMismatch };

    /// <summary>
    /// Whether the failure is transient and the file intact: the disk is full, or the file is locked, read-only or
    /// cannot be opened. SQLite has then rolled back, both in the file and in memory.
    /// </summary>
    internal static bool IsPassing(Exception exception) =>
        exception is SqliteException { SqliteErrorCode: SqliteFull or SqliteBusy or SqliteCannotOpen }
            or SqliteException { SqliteExtendedErrorCode: SqliteIoWrite }
        || IsReadOnly(exception);

    /// <summary>Whether a sync or another disk operation failed in a way that may have lost earlier writes.</summary>
    internal static bool IsIoError(Exception exception) =>
        exception is SyncFailedException
        || exception is SqliteException { SqliteErrorCode: SqliteIo } && !IsPassing(exception);

    /// <summary>
    /// Whether the connection is read-only. It stays so even if the file becomes writable. A moved file, for which
    /// SQLite reports the same primary error code, does not count.
    /// </summary>
    internal static bool IsReadOnly(Exception exception) =>
        exception is SqliteException { SqliteErrorCode: SqliteReadOnly, SqliteExtendedErrorCode: not SqliteMoved };

    /// <summary>Describes a transient failure for a waiting client.</summary>
    internal static string InWords(Exception exception, string file = "the journal") => exception is SqliteException e
        ? e.SqliteErrorCode switch
        {
            SqliteFull => "the disk is full",
            SqliteBusy => $"another program has locked {file}",
            SqliteCannotOpen => $"{file} cannot be opened",
            SqliteReadOnly => $"{file} is read-only",
            _ => "a write to the disk failed",
        }
        : DurableFiles.IsFull(exception) ? "the disk is full"
        : exception.Message;

    /// <summary>Creates an empty journal. The file gets its final name only when it is complete and durable.</summary>
    internal static void Create(string path)
    {
        var temporary = path + ".new";
        Delete(temporary);
        PrivateFile.Create(temporary).Dispose();
        using (var connection = Connect(temporary, SqliteOpenMode.ReadWriteCreate, pooling: false))
        {
            // Allows the space of truncated facts to be returned to the file system.
            Execute(connection, "PRAGMA auto_vacuum = INCREMENTAL");
            Execute(connection, Schema);
            // Recorded in the file: commits append to a log instead of rewriting pages, and readers do not block them.
            Execute(connection, "PRAGMA journal_mode = WAL");
        }

        DurableFiles.Publish(temporary, path);
    }

    /// <summary>Whether the journal has no events.</summary>
    internal static bool IsEmpty(string path) => new FileInfo(path).Length == 0 || Read(path, connection =>
        Scalar(connection, "SELECT COUNT(*) FROM (SELECT 1 FROM journal LIMIT 1)") is 0L);

    /// <summary>Refuses a journal that is damaged or belongs to another replica.</summary>
    /// <exception cref="NodeFailedException">The journal must not be used.</exception>
    internal static void Check(string path, string persistenceId, long fullCheckLimit = FullCheckLimit)
    {
        if (WrongHeader(path) is { } wrong) throw Damaged(path, wrong, null);
        Read(path, connection =>
        {
            if (Scalar(connection, "PRAGMA journal_mode = WAL") is not "wal")
                throw Damaged(path, "write-ahead logging cannot be enabled", null);
            if (new FileInfo(path).Length <= fullCheckLimit) CheckWhole(path, connection);
            if (HasOtherReplica(connection, persistenceId))
                throw new NodeFailedException(
                    $"{path} does not belong to the replica named in the identity file. {HowToStartOver(path)}");
            return true;
        }, keepOpen: true);
    }

    // Queried separately, MIN and MAX each take a single index lookup.
    internal static bool HasOtherReplica(SqliteConnection connection, string persistenceId) => Array.Exists(
        ["MIN", "MAX"],
        end => Scalar(connection, $"SELECT {end}(persistence_id) FROM journal") is string found
            && found != persistenceId);

    /// <summary>
    /// Describes damage that SQLite would accept: an empty file, or an unknown write version, which makes every write
    /// fail. Call it before this process opens the database, because closing a file releases all of the process's locks
    /// on it.
    /// </summary>
    internal static string? WrongHeader(string path)
    {
        // Check before opening: a pipe also has length 0, and opening it would block until it has a writer.
        if (new FileInfo(path).Length == 0) return "it is empty";
        Span<byte> header = stackalloc byte[HeaderBytes];
        using var file = new FileStream(UnlockedFile.Open(path, FileAccess.Read), FileAccess.Read);
        return file.ReadAtLeast(header, header.Length, throwOnEndOfStream: false) == header.Length
            ? WrongHeader(header)
            : null;
    }

    internal static string? WrongHeader(ReadOnlySpan<byte> header) =>
        header[WriteVersion] != header[ReadVersion] || header[WriteVersion] is not (1 or 2)
            ? $"its header has invalid format versions ({header[WriteVersion]} and {header[ReadVersion]})"
            : null;

    internal static void CheckWhole(string path, SqliteConnection connection)
    {
        var result = Scalar(connection, "PRAGMA quick_check(1)") as string ?? "the integrity check gave no result";
        // SQLite reports unreadable pages this way. Code 11 means corruption, and other codes may be transient.
        if (result.Contains("error code=", StringComparison.Ordinal)
            && !result.Contains("error code=11", StringComparison.Ordinal))
            throw new NodeFailedException(
                $"{path} cannot be read: {result.ReplaceLineEndings(" ")}. {HowToStartOver(path)}");
        if (result != "ok") throw Damaged(path, result, null);
        if (Scalar(connection, "SELECT COUNT(*) FROM sqlite_master WHERE name = 'journal'") is 0L)
            throw Damaged(path, "the journal table is missing", null);
        var missing = Scalar(
            connection, "SELECT MAX(sequence_number) - MIN(sequence_number) + 1 - COUNT(*) FROM journal");
        if (missing is long and not 0)
            throw Damaged(path, string.Create(CultureInfo.InvariantCulture, $"{missing} events are missing"), null);
    }

    /// <summary>Closes the pooled connections to the file.</summary>
    internal static void Close(string path)
    {
        using var connection = new SqliteConnection(ConnectionString(path));
        SqliteConnection.ClearPool(connection);
    }

    /// <summary>
    /// The existing files of a SQLite database: the main file, write-ahead log, WAL index and rollback journal.
    /// </summary>
    internal static IEnumerable<string> Files(string path) =>
        new[] { path, path + "-wal", path + "-shm", path + "-journal" }.Where(File.Exists);

    internal static void Delete(string path)
    {
        foreach (var file in Files(path)) DurableFiles.WhenClosed(() => File.Delete(file));
    }

    internal static DamagedDataException Damaged(string path, string how, Exception? cause) =>
        new($"{path} is damaged: {how.ReplaceLineEndings(" ").TrimEnd('.')}", HowToStartOver(path), cause);

    /// <summary>
    /// Describes a read failure. After an I/O error it adds how to start over, because an unreadable sector may be lost
    /// permanently.
    /// </summary>
    internal static string Unread(string path, Exception cause) =>
        cause is SqliteException { SqliteErrorCode: SqliteIo } && !IsPassing(cause) || DurableFiles.IsUnreadable(cause)
            ? $"{cause.OneLine()}. {HowToStartOver(path)}"
            : cause.OneLine();

    internal static string HowToStartOver(string path) =>
        $"Move the data directory {Path.GetDirectoryName(path)} away to let the node start over from its peers. If no "
        + $"majority of the nodes is left, {DirectoryRemedies.Of(path).Rescue} creates a new cluster from the best "
        + "data directory.";

    /// <summary>
    /// Builds a connection string with which SQLite locks out other processes while the file is open, so that their
    /// locks cannot delay a write. Windows has no such mode. Every connection of this process must use it and be
    /// read-write, because any other connection would release the lock.
    /// </summary>
    internal static string ConnectionString(
        string path, SqliteOpenMode mode = SqliteOpenMode.ReadWrite, bool pooling = true)
    {
        var builder = new SqliteConnectionStringBuilder
        {
            // A full path keeps SQLite from interpreting names such as "file:..." and ":memory:".
            DataSource = Path.GetFullPath(path),
            Mode = mode,
            Pooling = pooling,
            DefaultTimeout = (int)AkkaConfig.BusyTimeout.TotalSeconds,
        };
        if (!OperatingSystem.IsWindows()) builder.Vfs = "unix-excl";
        return builder.ConnectionString;
    }

    /// <summary>
    /// Reads the journal through a read-write connection, so that SQLite can recover the write-ahead log of a node that
    /// was killed.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="read">Runs the queries.</param>
    /// <param name="keepOpen">Whether to keep the file open until <see cref="Close"/>. Closing the last connection
    /// copies the write-ahead log and waits for the disk.</param>
    internal static T Read<T>(string path, Func<SqliteConnection, T> read, bool keepOpen = false)
    {
        try
        {
            using var connection = Connect(path, pooling: keepOpen);
            return read(connection);
        }
        catch (SqliteException e)
        {
            if (IsPassing(e)) throw new StorageUnavailableException($"{path} cannot be used: {InWords(e)}.", e);
            throw Damage(path, e)
                ?? new NodeFailedException($"{path} cannot be used: {e.OneLine()}", e);
        }
    }

    /// <summary>Runs a statement and returns the first column of its first row.</summary>
    internal static object? Scalar(SqliteConnection connection, string sql)
    {
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        return command.ExecuteScalar();
    }

    /// <summary>Runs statements that return no rows.</summary>
    internal static void Execute(DbConnection connection, string sql)
    {
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }
}
