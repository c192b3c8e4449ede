using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage.Scan;

/// <summary>Reads a database's file through the descriptor of its connection. Closing a descriptor of our own would
/// release SQLite's locks.</summary>
internal static unsafe class RawFile
{
    // The position of xRead in sqlite3_io_methods, that of the descriptor in unixFile, and POSIX_FADV_DONTNEED.
    private const int ReadMethod = 2, Descriptor = 3, DontNeed = 4;

    /// <summary>Whether the system lets a process drop a file from the page cache.</summary>
    public static bool CanUncache => OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    /// <summary>False after an error, and at the end of the file.</summary>
    public static bool TryRead(SqliteConnection connection, long offset, Span<byte> buffer)
    {
        var file = WalIndex.FileOf(connection);
        var read = (delegate* unmanaged[Cdecl]<nint, byte*, int, long, int>)(*(nint**)file)[ReadMethod];
        fixed (byte* bytes = buffer) return read(file, bytes, buffer.Length, offset) == 0;
    }

    /// <summary>Replaces a range of the page cache with what the disk has, so that the writer's reads stay fast. A page
    /// that cannot be read stays out of the cache, and fails when a query needs it.</summary>
    public static void Reread(SqliteConnection connection, long offset, long length)
    {
        Uncache(*(int*)((nint*)WalIndex.FileOf(connection) + Descriptor), offset, length);
        Span<byte> buffer = stackalloc byte[32 * 1024];
        for (var at = offset; at < offset + length && TryRead(connection, at, buffer);) at += buffer.Length;
    }

    /// <summary>Drops the clean pages of a range from the page cache, if the system allows it.</summary>
    private static void Uncache(int descriptor, long offset, long length)
    {
        if (CanUncache) _ = Advise(descriptor, offset, length, DontNeed);
    }

    /// <summary>The same for a whole file that SQLite has not locked.</summary>
    public static void Uncache(string path)
    {
        // A pipe has length 0, and opening it would block until it has a writer.
        if (!CanUncache || new FileInfo(path).Length == 0) return;
        using var file = UnlockedFile.Open(path, FileAccess.Read);
        Uncache((int)file.DangerousGetHandle(), 0, 0);
    }

    [DllImport("libc", EntryPoint = "posix_fadvise")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Advise(int descriptor, long offset, long length, int advice);
}
