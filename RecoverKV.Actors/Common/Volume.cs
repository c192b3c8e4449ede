using System.Runtime.InteropServices;

namespace RecoverKV.Actors.Common;

/// <summary>
/// The volume that holds a directory. On Windows, <see cref="DriveInfo"/> knows only drive letters: it refuses a UNC
/// path, and misses a volume that is mounted in a directory.
/// </summary>
internal readonly struct Volume(string directory)
{
    /// <exception cref="IOException">The volume cannot be queried.</exception>
    public long AvailableFreeSpace =>
        OperatingSystem.IsWindows() ? Query().Available : new DriveInfo(directory).AvailableFreeSpace;

    /// <exception cref="IOException">The volume cannot be queried.</exception>
    public long TotalSize => OperatingSystem.IsWindows() ? Query().Total : new DriveInfo(directory).TotalSize;

    // A UNC path must end with a backslash.
    private (long Available, long Total) Query() =>
        GetDiskFreeSpaceExW(directory.TrimEnd('\\') + '\\', out var available, out var total, 0)
            ? (available, total)
            : throw new IOException($"cannot query the volume of {directory}: {Marshal.GetLastPInvokeErrorMessage()}");

    [DllImport("kernel32", CharSet = CharSet.Unicode, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool GetDiskFreeSpaceExW(string directory, out long available, out long total, nint free);
}
