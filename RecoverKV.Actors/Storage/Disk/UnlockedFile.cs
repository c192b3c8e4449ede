using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RecoverKV.Actors.Storage.Disk;

/// <summary>
/// Opens a file that SQLite may have open, in this process or another. On Unix, .NET takes an <c>flock</c> lock on
/// every file that it opens, and on macOS that conflicts with the <c>fcntl</c> locks of SQLite.
/// </summary>
/// <remarks>Closing the file still releases the <c>fcntl</c> locks that this process holds on it.</remarks>
internal static class UnlockedFile
{
    private const int ReadOnly = 0, ReadWrite = 2, Interrupted = 4;

    private static int CloseOnExec => OperatingSystem.IsMacOS() ? 0x1000000 : 0x80000;

    /// <summary>Opens an existing file. It throws the same exceptions as <see cref="File.OpenHandle"/>.</summary>
    public static SafeFileHandle Open(string path, FileAccess access)
    {
        // A 32-bit process is never on macOS, and would need another flag for large files.
        if (!OperatingSystem.IsWindows() && Environment.Is64BitProcess
            && OpenDescriptor(path, access) is >= 0 and var descriptor)
            return new SafeFileHandle(descriptor, ownsHandle: true);

        // After a failure, this call fails too, with the exception that fits the cause.
        return File.OpenHandle(path, FileMode.Open, access, FileShare.ReadWrite | FileShare.Delete);
    }

    /// <summary>Opens a file or directory on Unix. After -1, the cause is the last P/Invoke error.</summary>
    public static int OpenDescriptor(string path, FileAccess access)
    {
        while (true)
        {
            var descriptor = Open(path, (access == FileAccess.Read ? ReadOnly : ReadWrite) | CloseOnExec);
            if (descriptor >= 0 || Marshal.GetLastPInvokeError() != Interrupted) return descriptor;
        }
    }

    // Pass no mode: it is a variadic argument, which macOS on arm64 expects on the stack.
    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);
}
