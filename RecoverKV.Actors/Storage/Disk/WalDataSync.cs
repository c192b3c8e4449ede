using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Makes a connection sync its write-ahead log (WAL) with <c>fdatasync</c>. SQLite does so by itself on Linux, but not
/// in the build that .NET ships. <c>fsync</c> also writes the file's modification time, which costs each commit a
/// second disk write or a commit of the file system's journal. Both calls make the data and the length durable.
/// </summary>
internal static unsafe class WalDataSync
{
    // The positions of xSync in sqlite3_io_methods and of the descriptor in unixFile, and the size of the former.
    private const int SyncMethod = 5, Descriptor = 3, Methods = 19;
    private const int SyncFailed = 1034; // SQLITE_IOERR_FSYNC

    private static readonly Lock Gate = new();
    private static nint* s_original;
    private static nint* s_replacement;

    /// <summary>Replaces the sync of the connection's WAL. It changes nothing on other systems, or if SQLite's
    /// structures are not as expected.</summary>
    /// <param name="connection">A connection that has already made a synced commit, because SQLite's first sync of the
    /// WAL also syncs the directory.</param>
    /// <returns>Whether the sync was replaced.</returns>
    public static bool TryUse(SqliteConnection connection)
    {
        if (!OperatingSystem.IsLinux()) return false;
        var file = (nint**)WalIndex.LogOf(connection);
        if (file is null || *file is null || *(int*)*file != 3 || !IsWal(*(int*)(file + Descriptor))) return false;
        lock (Gate)
        {
            if (s_original is null)
            {
                s_original = *file;
                s_replacement = (nint*)NativeMemory.Alloc(Methods, (nuint)sizeof(nint));
                NativeMemory.Copy(s_original, s_replacement, (nuint)(Methods * sizeof(nint)));
                s_replacement[SyncMethod] = (nint)(delegate* unmanaged[Cdecl]<nint*, int, int>)&Sync;
            }

            if (*file == s_original) *file = s_replacement;
            return *file == s_replacement;
        }
    }

    private static bool IsWal(int descriptor) =>
        new FileInfo(FormattableString.Invariant($"/proc/self/fd/{descriptor}")).LinkTarget
            ?.EndsWith(JournalFile.Name + "-wal", StringComparison.Ordinal) is true;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sync(nint* file, int flags) =>
        FileSync.TryFlushData(*(int*)(file + Descriptor)) ? 0 : SyncFailed;
}
