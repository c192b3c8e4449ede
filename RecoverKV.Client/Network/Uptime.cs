using System.Runtime.InteropServices;

namespace RecoverKV.Client.Network;

/// <summary>A monotonic clock that includes the time that the machine sleeps, because leases expire then too.</summary>
/// <remarks><see cref="Environment.TickCount64"/> omits that time on Linux and macOS, and from .NET 11 on Windows.
/// Timers and timeouts omit it too, so code that waits for a time of this clock must wait in short steps.</remarks>
internal static class Uptime
{
    // CLOCK_BOOTTIME and CLOCK_MONOTONIC_RAW.
    private const int LinuxClock = 7, MacClock = 4;

    /// <summary>The time since boot in milliseconds.</summary>
    internal static long Now =>
        OperatingSystem.IsLinux() ? Read(LinuxClock)
        : OperatingSystem.IsMacOS() ? Read(MacClock)
        : OperatingSystem.IsWindows() ? GetTickCount64()
        : Environment.TickCount64;

    private static long Read(int clock) =>
        Read(clock, out var time) == 0 ? time.Seconds * 1000L + time.Nanoseconds / 1_000_000 : Environment.TickCount64;

    private struct Time
    {
        public nint Seconds;
        public nint Nanoseconds;
    }

    [DllImport("libc", EntryPoint = "clock_gettime")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Read(int clock, out Time time);

    [DllImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern long GetTickCount64();
}
