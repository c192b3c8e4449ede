using System.Runtime.InteropServices;
using RecoverKV.Actors.Output;

namespace RecoverKV.Host;

/// <summary>
/// Turns an unhandled exception on any thread into one line and an exit code, like every other failure. .NET would
/// print a stack trace and abort.
/// </summary>
internal static class UnhandledExceptionHandler
{
    /// <summary>Says it; the exit code.</summary>
    public static int End(Exception failure)
    {
        try
        {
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
