using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Makes SQLite copy its whole write-ahead log (WAL) again after a failed sync of the database file.
/// </summary>
/// <remarks>
/// SQLite counts the frames that it has copied into the database, and never copies them a second time. Suppose that
/// one WAL checkpoint copies frames 1 to 900 and does not sync, because the log has grown meanwhile. The next one
/// copies frames 901 to 1000, and its sync fails, so the pages of all 1000 frames may be lost. A third one would copy
/// only frames 901 to 1000, sync successfully, and let the log be overwritten.
/// <para>
/// The count is the field <c>nBackfill</c> of the WAL index, whose layout is part of SQLite's documented file format.
/// Zero is always a safe value, and is the one that SQLite's own crash recovery sets. No statement resets it, and
/// closing one connection does not while another is open.
/// </para>
/// </remarks>
internal static class WalIndex
{
    // SQLITE_FCNTL_FILE_POINTER and _JOURNAL_POINTER, and the position of xShmMap in sqlite3_io_methods.
    private const int FilePointer = 7, JournalPointer = 28, MapMethod = 13;
    private const int RegionBytes = 32 * 1024, BackfillOffset = 96;

    /// <summary>Marks all frames as not copied, for all connections. No WAL checkpoint may be running.</summary>
    /// <param name="connection">A connection that has read the database in WAL mode.</param>
    public static unsafe void ResetCopiedFrames(SqliteConnection connection)
    {
        var file = FileOf(connection);
        var map = (delegate* unmanaged[Cdecl]<nint, int, int, int, byte**, int>)(*(nint**)file)[MapMethod];
        byte* region = null;
        SqliteException.ThrowExceptionForRC(map(file, 0, RegionBytes, 0, &region), connection.Handle);
        if (region is not null) Volatile.Write(ref *(int*)(region + BackfillOffset), 0);
    }

    /// <summary>The <c>sqlite3_file</c> of a connection's database.</summary>
    internal static nint FileOf(SqliteConnection connection) => PointerOf(connection, FilePointer);

    /// <summary>The <c>sqlite3_file</c> of a connection's WAL.</summary>
    internal static nint LogOf(SqliteConnection connection) => PointerOf(connection, JournalPointer);

    private static nint PointerOf(SqliteConnection connection, int operation)
    {
        var result = FileControl(connection.Handle!, 0, operation, out var file);
        SqliteException.ThrowExceptionForRC(result, connection.Handle);
        return file;
    }

    [DllImport(Disk.SqliteLibrary.Name, EntryPoint = "sqlite3_file_control")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int FileControl(sqlite3 connection, nint schema, int operation, out nint file);
}
