using System.Globalization;
using System.Runtime.InteropServices;

namespace RecoverKV.Host;

/// <summary>Sends signals, and describes those that this process can receive.</summary>
internal static class Signals
{
    /// <summary>Signal numbers that are the same on every Unix.</summary>
    public const int Kill = 9, Terminate = 15;

    /// <summary>The signals besides SIGINT, SIGTERM and SIGHUP that end a process unless it handles them. Signals that
    /// report a crash or that the runtime uses are left to it: real-time signals on Linux, SIGUSR1 on macOS.</summary>
    public static IEnumerable<PosixSignal> OtherFatal()
    {
        // ALRM, XCPU, XFSZ, VTALRM and PROF; then USR1, USR2, STKFLT, IO and PWR on Linux, or USR2 on macOS.
        int[] numbers = OperatingSystem.IsLinux() ? [14, 24, 25, 26, 27, 10, 12, 16, 29, 30]
            : OperatingSystem.IsMacOS() ? [14, 24, 25, 26, 27, 31]
            : [];
        return numbers.Select(n => (PosixSignal)n).Append(PosixSignal.SIGQUIT);
    }

    /// <summary>Sends a signal on Unix. It has no effect if the process has exited or belongs to another
    /// user.</summary>
    public static void Send(int process, int signal) => _ = SendSignal(process, signal);

    /// <summary>Whether a terminal sends its Ctrl-C to this process, and with it to what it has started.</summary>
    public static bool IsInForeground() =>
        OperatingSystem.IsWindows() || Enumerable.Range(0, 3).Any(stream => ForegroundOf(stream) == OwnGroup());

    /// <summary>Whether this process was started so that it outlives its terminal.</summary>
    public static bool IgnoresHangUp()
    {
        const string Ignored = "SigIgn:";
        if (!OperatingSystem.IsLinux()) return false;
        var line = File.ReadLines("/proc/self/status").First(l => l.StartsWith(Ignored, StringComparison.Ordinal));
        var ignored = line.AsSpan(Ignored.Length).Trim();
        return (ulong.Parse(ignored, NumberStyles.HexNumber, CultureInfo.InvariantCulture) & 1) != 0;
    }

    [DllImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SendSignal(int process, int signal);

    [DllImport("libc", EntryPoint = "tcgetpgrp")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ForegroundOf(int file);

    [DllImport("libc", EntryPoint = "getpgrp")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int OwnGroup();
}
