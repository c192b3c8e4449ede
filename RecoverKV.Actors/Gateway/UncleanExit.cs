using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RecoverKV.Actors.Gateway;

/// <summary>Ends this process as <c>kill -9</c> does: nothing is flushed and no handler runs.</summary>
internal static class UncleanExit
{
    // What a shell or a container engine reports for a process that SIGKILL ended.
    private const int Killed = 128 + 9;

    internal static void Now()
    {
        // Linux ignores a SIGKILL that the first process of a container sends to itself.
        if (OperatingSystem.IsLinux() && Environment.ProcessId == 1) Exit(Killed);
        Process.GetCurrentProcess().Kill();
    }

    internal static void Exit(int code)
    {
        const nint thisProcess = -1;
        if (OperatingSystem.IsWindows()) TerminateProcess(thisProcess, code);
        else ExitOnUnix(code);
    }

    [DllImport("kernel32")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern bool TerminateProcess(nint process, int code);

    [DllImport("libc", EntryPoint = "_exit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void ExitOnUnix(int code);
}
