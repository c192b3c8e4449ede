using System.Runtime.InteropServices;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Output;

namespace RecoverKV.Host;

/// <summary>
/// Turns an unhandled exception on any thread into one line and an exit code, like every other failure. .NET would
/// print a stack trace and abort.
/// </summary>
internal static class UnhandledExceptionHandler
{
    /// <summary>The log of the node that this process runs, if any.</summary>
    public static NodeLogger? Log { get; set; }

    /// <summary>Reports a failure as the last event of a node's log, and returns the exit code.</summary>
    public static int End(Exception failure, NodeLogger log)
    {
        log.AddLast(new LoggedEvent(LogEvents.NodeFailed, Failures.Describe(failure))
        {
            Source = "NodeCommand",
            Exception = failure,
        });
        log.Close();
        return Failures.CodeOf(failure);
    }

    /// <summary>Reports a failure, and returns the exit code.</summary>
    public static int End(Exception failure)
    {
        try
        {
            if (Log is { } log) return End(failure, log);
            StandardStream.WriteError(Failures.Prefix + Failures.Describe(failure));
            return Failures.CodeOf(failure);
        }
        catch (Exception second) when (second is IOException or TypeLoadException or BadImageFormatException)
        {
            // Where no file can be opened, not even all of this program can be loaded.
            StandardStream.WriteError(Failures.Prefix + Failures.CannotLoad);
            return ExitCode.NotDone;
        }
    }

    /// <summary>For failures that nobody has caught: the process ends as by kill -9, for nothing in it is sure any
    /// more.
    /// </summary>
    public static void Handle(object sender, UnhandledExceptionEventArgs e)
    {
        if (e.ExceptionObject is not Exception failure || !OperatingSystem.IsLinux()) return;
        var code = End(failure);
        Exit(code == ExitCode.Done ? ExitCode.NotDone : code);
    }

    [DllImport("libc", EntryPoint = "_exit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void Exit(int code);
}
