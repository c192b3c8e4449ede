using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Output;
using RecoverKV.Server;

namespace RecoverKV.Host;

/// <summary>
/// Turns an unhandled exception on any thread into one line and an exit code, like every other failure. .NET would
/// print a stack trace and abort.
/// </summary>
internal static class UnhandledExceptionHandler
{
    // Several threads may fail for one cause. The methods are synchronized, because a lock statement needs an assembly.
    private static int? _reported;

    /// <summary>Logs a failure if this process runs a node, and returns false if the log cannot take it. It is a
    /// delegate so that this class works where the log's assemblies cannot be loaded.</summary>
    public static Func<Exception, bool>? TryLog { get; set; }

    /// <summary>Reports a failure, and returns the exit code.</summary>
    [MethodImpl(MethodImplOptions.Synchronized)]
    public static int End(Exception failure) => _reported ??= End(failure, TryLog);

    /// <summary>Reports the failure of a command, and returns its exit code.</summary>
    /// <param name="failure">The failure.</param>
    /// <param name="error">Where the line goes.</param>
    /// <param name="endsProgram">Whether later failures of other threads need no line.</param>
    [MethodImpl(MethodImplOptions.Synchronized)]
    public static int EndCommand(Exception failure, TextWriter error, bool endsProgram)
    {
        var code = Failures.CodeOf(failure);
        error.WriteLine(Failures.Prefix + Failures.Describe(failure));
        if (endsProgram) _reported = code;
        return code;
    }

    /// <summary>Reports a failure to a log, or else directly to standard error, and returns the exit code.</summary>
    public static int End(Exception failure, Func<Exception, bool>? tryLog)
    {
        try
        {
            var code = Failures.CodeOf(failure);
            if (tryLog?.Invoke(failure) is not true)
                StandardStream.WriteError(Failures.Prefix + Failures.Describe(failure));
            return code;
        }
        catch (Exception second) when (second is IOException or TypeLoadException or BadImageFormatException)
        {
            // Where no file can be opened, not even all of this program can be loaded.
            StandardStream.WriteError(Failures.Prefix + FailureText.CannotLoad);
            return ExitCode.NotDone;
        }
    }

    /// <summary>For failures that nobody has caught: the process ends as by kill -9, for nothing in it is sure any
    /// more.
    /// </summary>
    [MethodImpl(MethodImplOptions.Synchronized)]
    public static void Handle(object sender, UnhandledExceptionEventArgs e)
    {
        if (e.ExceptionObject is not Exception failure) return;
        var code = End(failure);
        UncleanExit.Exit(code is ExitCode.Done or ExitCode.Usage ? ExitCode.NotDone : code);
    }
}
