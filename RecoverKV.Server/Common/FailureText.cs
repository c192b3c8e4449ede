using System.Reflection;
using RecoverKV.Actors;
using RecoverKV.Client;

namespace RecoverKV.Server;

/// <summary>Describes failures in one line, for logs and error responses.</summary>
internal static class FailureText
{
    /// <summary>The message for an assembly that is missing or cannot be opened.</summary>
    public const string CannotLoad =
        "cannot load a part of the program; check the limit on open files (ulimit -n)";

    private const string TooManyFiles = "too many open files: raise the limit of this process (ulimit -n)";

    // .NET reports a thread that cannot start as a lack of memory, whichever limit stopped it. A probe cannot tell
    // which, because files are closed and threads end while the exception unwinds.
    private const string NoMemoryOrThread =
        "out of memory, or cannot start a thread; check the limits on memory, threads and open files (ulimit -n)";

    /// <summary>One line without a stack trace.</summary>
    public static string Describe(Exception failure) => Printable.Line(Lack(failure) ?? failure switch
    {
        RecoverKvException or NodeFailedException or IOException or UnauthorizedAccessException => failure.Message,
        TypeInitializationException or TargetInvocationException when failure.InnerException is { } cause =>
            Describe(cause),
        OperationCanceledException => "interrupted",
        _ => $"unexpected {failure.GetType().Name}: {failure.Message}{Place(failure)}",
    });

    /// <summary>The message of a failure, or the resource whose lack has caused it.</summary>
    public static string Cause(Exception failure) => Lack(failure) ?? failure.Message;

    /// <summary>The exhausted resource that caused a failure or one of its inner exceptions; null if none.</summary>
    public static string? Lack(Exception failure)
    {
        for (var cause = failure; cause is not null; cause = cause.InnerException)
        {
            if (cause.Message.Contains("Too many open files", StringComparison.Ordinal)) return TooManyFiles;
            if (cause is OutOfMemoryException) return NoMemoryOrThread;
            if (cause is FileNotFoundException or FileLoadException
                && cause.Message.StartsWith("Could not load file or assembly", StringComparison.Ordinal))
                return CannotLoad;
        }

        return null;
    }

    /// <summary>The first stack frame of an unexpected exception.</summary>
    private static string Place(Exception failure) =>
        failure.StackTrace?.Split('\n', 2)[0].Trim() is { Length: > 0 } first ? $" ({first})" : "";
}
