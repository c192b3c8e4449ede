using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Makes a connection sync its write-ahead log (WAL) with <c>fdatasync</c>. SQLite does so by itself on Linux, but not
/// in the build that .NET ships. <c>fsync</c> also writes the file's modification time, which costs each commit a
/// second disk write or a commit of the file system's journal. Both calls make the data and the length durable.
/// </summary>
/// <remarks>SQLite also makes two writes for each page of the log. <see cref="GatherWrites"/> joins them.</remarks>
internal static unsafe class WalDataSync
{
    // Positions in sqlite3_io_methods, that of the descriptor in unixFile, and the size of the former.
    private const int ReadMethod = 2, WriteMethod = 3, SyncMethod = 5, Descriptor = 3, Methods = 19;
    private const int SyncFailed = 1034; // SQLITE_IOERR_FSYNC

    private static readonly Lock Gate = new();
    private static nint* s_original;
    private static nint* s_replacement;

    [ThreadStatic]
    private static Gathered? t_gathered;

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
                s_replacement[ReadMethod] = (nint)(delegate* unmanaged[Cdecl]<nint*, byte*, int, long, int>)&Read;
                s_replacement[WriteMethod] = (nint)(delegate* unmanaged[Cdecl]<nint*, byte*, int, long, int>)&Write;
            }

            if (*file == s_original) *file = s_replacement;
            return *file == s_replacement;
        }
    }

    /// <summary>Delays this thread's consecutive writes to the log until it is read or synced. Use it around one
    /// transaction with <c>synchronous = FULL</c>, which SQLite syncs before any other connection can see it.</summary>
    public static IDisposable GatherWrites() => t_gathered = new Gathered();

    private static bool IsWal(int descriptor) =>
        new FileInfo(FormattableString.Invariant($"/proc/self/fd/{descriptor}")).LinkTarget
            ?.EndsWith(JournalFile.Name + "-wal", StringComparison.Ordinal) is true;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sync(nint* file, int flags)
    {
        // No sync need follow what SQLite writes after this one.
        (var gathered, t_gathered) = (t_gathered, null);
        if (gathered?.Flush(file) is int error and not 0) return error;
        return FileSync.TryFlushData(*(int*)(file + Descriptor)) ? 0 : SyncFailed;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Read(nint* file, byte* bytes, int count, long offset) =>
        t_gathered?.Flush(file) is int error and not 0 ? error : Original(ReadMethod, file, bytes, count, offset);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(nint* file, byte* bytes, int count, long offset) =>
        t_gathered?.Add(file, bytes, count, offset) ?? Original(WriteMethod, file, bytes, count, offset);

    private static int Original(int method, nint* file, byte* bytes, int count, long offset) =>
        ((delegate* unmanaged[Cdecl]<nint*, byte*, int, long, int>)s_original[method])(file, bytes, count, offset);

    // The methods return SQLite's result codes.
    private sealed class Gathered : IDisposable
    {
        // The two pages of a small commit, with their headers. Linux caches a larger write in larger units, and each
        // small commit that later overwrites a part of one would make all of it dirty.
        private const int MaxBytes = 2 * (24 + 4096);

        private readonly byte[] _buffer = ArrayPool<byte>.Shared.Rent(MaxBytes);
        private long _offset;
        private int _count;

        public int Add(nint* file, byte* bytes, int count, long offset)
        {
            if ((offset != _offset + _count || _count + count > MaxBytes) && Flush(file) is not 0 and var error)
                return error;
            if (count > MaxBytes) return Original(WriteMethod, file, bytes, count, offset);
            if (_count == 0) _offset = offset;
            new ReadOnlySpan<byte>(bytes, count).CopyTo(_buffer.AsSpan(_count));
            _count += count;
            return 0;
        }

        public int Flush(nint* file)
        {
            (var count, _count) = (_count, 0);
            fixed (byte* bytes = _buffer) return count == 0 ? 0 : Original(WriteMethod, file, bytes, count, _offset);
        }

        // Whatever is left belongs to a transaction that was rolled back.
        public void Dispose()
        {
            t_gathered = null;
            ArrayPool<byte>.Shared.Return(_buffer);
        }
    }
}
