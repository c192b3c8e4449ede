using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Syncs files and directories, and reports every failure. All syncs outside SQLite go through this class, because on
/// Unix <c>FileStream.Flush(true)</c> and <c>RandomAccess.FlushToDisk</c> ignore a failed <c>fsync</c>.
/// </summary>
internal static class FileSync
{
    // Error numbers. The first five are the same on Linux and macOS.
    private const int NotPermitted = 1, Interrupted = 4, AccessDenied = 13, Invalid = 22, NotForThisFile = 25;
    private const int NotImplementedOnLinux = 38, NotSupportedOnLinux = 95, NotSupportedOnMac = 45;

    // F_FULLFSYNC, SYNC_FILE_RANGE_WRITE, and the three SYNC_FILE_RANGE flags together.
    private const int FullSyncCommand = 51;
    private const uint WriteOnly = 2, WaitWriteWait = 7;

    private static readonly FsyncFunction? Fsync = Find<FsyncFunction>("fsync");
    private static readonly FdatasyncFunction? Fdatasync = Find<FdatasyncFunction>("fdatasync");
    private static readonly SyncFileRangeFunction? SyncFileRange = Find<SyncFileRangeFunction>("sync_file_range");

    [UnmanagedFunctionPointer(CallingConvention.Cdecl, SetLastError = true)]
    private delegate int FsyncFunction(SafeFileHandle file);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl, SetLastError = true)]
    private delegate int SyncFileRangeFunction(SafeFileHandle file, long offset, long count, uint flags);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl, SetLastError = true)]
    private delegate int FdatasyncFunction(int descriptor);

    /// <summary>The kinds of sync.</summary>
    internal enum Call
    {
        File,
        Range,
        Directory,
    }

    /// <summary>For specs: returns the error number with which a sync of a path fails, or 0 to let it run.</summary>
    internal static Func<Call, string, int>? InjectedError { get; set; }

    /// <summary>Makes everything that was written to the stream durable.</summary>
    /// <exception cref="IOException">The write or the sync failed.</exception>
    public static void Flush(FileStream file)
    {
        file.Flush();
        Flush(file.SafeFileHandle, file.Name);
    }

    /// <summary>Makes everything that was written to the file durable.</summary>
    /// <exception cref="IOException">The sync failed.</exception>
    public static void Flush(SafeFileHandle file, string path)
    {
        var error = Run(Call.File, path, () => Sync(file));
        if (error != 0) throw new SyncFailedException(path, error);
    }

    /// <summary>Opens and syncs a file. This process must not already have it open.</summary>
    /// <exception cref="IOException">The file cannot be opened or synced.</exception>
    public static void Flush(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None);
        Flush(file, path);
    }

    /// <summary>On Linux, makes the data and the length of a file durable, but not its times. Never throws.</summary>
    public static bool TryFlushData(int descriptor)
    {
        while (true)
            if (ErrorOf(Fdatasync!(descriptor)) is var error and not Interrupted) return error == 0;
    }

    /// <summary>Makes the names in a directory durable. Windows does so by itself.</summary>
    /// <exception cref="IOException">The directory cannot be opened or synced.</exception>
    public static void FlushDirectory(string path)
    {
        if (OperatingSystem.IsWindows()) return;
        var descriptor = UnlockedFile.OpenDescriptor(path, FileAccess.Read);
        var error = ErrorOf(descriptor);
        // A directory that may be written but not read offers no way to sync it.
        if (error == AccessDenied) return;
        if (error != 0) throw new SyncFailedException(path, error);
        using var directory = new SafeFileHandle(descriptor, ownsHandle: true);
        error = Run(Call.Directory, path, () => Sync(directory));
        // Some file systems do not implement the sync of a directory.
        if (error is not (0 or Invalid)) throw new SyncFailedException(path, error);
    }

    /// <summary>Writes a range of a file back to the disk, which leaves less work for the next flush. This alone makes
    /// nothing durable.</summary>
    /// <returns>False if the system, the file system or a sandbox does not offer this call.</returns>
    /// <exception cref="SyncFailedException">The disk failed. The next flush may not report that again.</exception>
    public static bool TryWriteBack(SafeFileHandle file, string path, long offset, long count, bool waits = true)
    {
        if (SyncFileRange is not { } writeBack) return false;
        var flags = waits ? WaitWriteWait : WriteOnly;
        var error = Run(Call.Range, path, () => ErrorOf(writeBack(file, offset, count, flags)));
        if (error is NotImplementedOnLinux or NotSupportedOnLinux or NotPermitted or Invalid) return false;
        return error == 0 ? true : throw new SyncFailedException(path, error);
    }

    // Returns the error number, or 0.
    private static int Run(Call call, string path, Func<int> sync)
    {
        while (true)
        {
            var error = InjectedError?.Invoke(call, path) is int injected and not 0 ? injected : sync();
            if (error != Interrupted) return error;
        }
    }

    private static int Sync(SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
            return 0;
        }

        // On macOS, fsync leaves the data in the drive's cache. It is used only if F_FULLFSYNC is not supported.
        if (OperatingSystem.IsMacOS() && ErrorOf(Control(file, FullSyncCommand)) is var error
            and not (NotSupportedOnMac or NotForThisFile or Invalid))
            return error;
        return ErrorOf(Fsync!(file));
    }

    // Resolves a function as the dynamic linker does for SQLite, so that a preloaded library sees all syncs. DllImport
    // would look in libc alone.
    private static T? Find<T>(string name)
        where T : Delegate =>
        NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), name, out var function)
            ? Marshal.GetDelegateForFunctionPointer<T>(function)
            : null;

    private static int ErrorOf(int result) => result < 0 ? Marshal.GetLastPInvokeError() : 0;

    [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Control(SafeFileHandle file, int command);
}
