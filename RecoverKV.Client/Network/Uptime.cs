using System.Runtime.InteropServices;

namespace RecoverKV.Client.Network;

/// <summary>A monotonic clock that measures the time since boot.</summary>
internal static class Uptime
{
    private const int SinceBoot = 7;

    /// <summary>
    /// The uptime in milliseconds. On 64-bit Linux it uses CLOCK_BOOTTIME to include time spent suspended, because
    /// leases expire during that time too.
    /// </summary>
    internal static long Now =>
        OperatingSystem.IsLinux() && Environment.Is64BitProcess && Read(SinceBoot, out var time) == 0
            ? time.Seconds * 1000 + time.Nanoseconds / 1_000_000
            : Environment.TickCount64;

    private struct Time
    {
        public long Seconds;
        public long Nanoseconds;
    }

    [DllImport("libc", EntryPoint = "clock_gettime"), SuppressGCTransition]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Read(int clock, out Time time);
}
