using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Specs.Storage;

/// <summary>Makes SQLite's own syncs of a connection's database file fail until it is disposed. It replaces
/// <c>xSync</c> in a copy of the file's <c>sqlite3_io_methods</c>.</summary>
internal sealed class FailingSqliteSync : IDisposable
{
    private const int Slots = 19, SyncSlot = 5, IoErrorFsync = 1034;
    private static readonly Sync Failing = (_, _) => IoErrorFsync;
    private readonly nint _file, _original, _copy = Marshal.AllocHGlobal(Slots * nint.Size);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int Sync(nint file, int flags);

    public FailingSqliteSync(SqliteConnection connection)
    {
        _file = WalIndex.FileOf(connection);
        _original = Marshal.ReadIntPtr(_file);
        var methods = new nint[Slots];
        Marshal.Copy(_original, methods, 0, Slots);
        methods[SyncSlot] = Marshal.GetFunctionPointerForDelegate(Failing);
        Marshal.Copy(methods, 0, _copy, Slots);
        Marshal.WriteIntPtr(_file, _copy);
    }

    public void Dispose()
    {
        Marshal.WriteIntPtr(_file, _original);
        Marshal.FreeHGlobal(_copy);
    }
}
