using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RecoverKV.Actors.Storage.Disk;

/// <summary>Allocates blocks beyond the end of a file, so that it can still grow when the volume is full.</summary>
internal static class Preallocation
{
    private const int KeepSize = 1;

    /// <summary>Returns false if the file is missing, the volume is full or the system cannot do this. The process must
    /// hold no POSIX lock on the file, because closing it would release the lock.</summary>
    public static bool TryAhead(string path, long bytes)
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess) return false;
        try
        {
            using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            return Allocate(file, KeepSize, RandomAccess.GetLength(file), bytes) == 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [DllImport("libc", EntryPoint = "fallocate")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Allocate(SafeFileHandle file, int mode, long offset, long length);
}
