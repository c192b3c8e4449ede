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

    [DllImport("libc", EntryPoint = "_exit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    internal static extern void Exit(int code);
}
