using System.Runtime.InteropServices;

namespace RecoverKV.Actors.Timers;

/// <summary>Finds the pauses that the monotonic clock misses, such as a suspension of the machine, by comparing it with
/// the wall clock and the boot-time clock. A wall clock that is set forward looks the same. Not thread-safe.</summary>
/// <param name="time">The monotonic clock and the wall clock.</param>
/// <param name="sinceBoot">The boot-time clock.</param>
internal sealed class ClockWatch(TimeProvider time, Func<TimeSpan> sinceBoot)
{
    private const int BootTimeClock = 7;

    // Well within the margin of the shortest default lease.
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(2);

    private (long Monotonic, DateTimeOffset Wall, TimeSpan Boot)? _last;

    /// <summary>The time since boot, suspensions included; always zero except on Linux.</summary>
    public static TimeSpan SinceBoot() => OperatingSystem.IsLinux() && GetTime(BootTimeClock, out var now) == 0
        ? new TimeSpan(now.Seconds * TimeSpan.TicksPerSecond + now.Nanoseconds / TimeSpan.NanosecondsPerTick)
        : TimeSpan.Zero;

    /// <summary>The time that the monotonic clock has missed since the last call; null if none.</summary>
    public TimeSpan? Check()
    {
        // The monotonic readings enclose the others, so a thread that is preempted between them finds no pause.
        var (last, now) = (_last, (Monotonic: time.GetTimestamp(), Wall: time.GetUtcNow(), Boot: sinceBoot()));
        _last = now;
        if (last is not var (monotonic, wall, boot)) return null;
        var passed = new TimeSpan(Math.Max((now.Wall - wall).Ticks, (now.Boot - boot).Ticks));
        return passed - time.GetElapsedTime(monotonic) is var missed && missed > Tolerance ? missed : null;
    }

    [DllImport("libc", EntryPoint = "clock_gettime")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetTime(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);
}
