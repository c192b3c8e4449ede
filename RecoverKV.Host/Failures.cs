using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;

namespace RecoverKV.Host;

/// <summary>The program was called in a way that it cannot serve; the message is for the person who called it.
/// </summary>
internal sealed class UsageException(string message) : Exception(message);

/// <summary>A command could not do its work for a reason of its own (not the store's).</summary>
internal sealed class CommandFailedException(string message) : Exception(message);

/// <summary>The one place where a failure becomes an exit code and one line.</summary>
internal static class Failures
{
    /// <summary>Begins every line that tells of a failure.</summary>
    public const string Prefix = "recoverkv: ";

    /// <summary>A part of the program, or of .NET, is not there or cannot be opened.</summary>
    public const string CannotLoad =
        "cannot load a part of the program; check the limit on open files (ulimit -n)";

    private const string TooManyFiles = "too many open files: raise the limit of this process (ulimit -n)";

    /// <summary>The exit code of a failure.</summary>
    public static int CodeOf(Exception failure) => failure switch
    {
        UsageException or InvalidRequestException or InvalidSettingsException => ExitCode.Usage,
        UnencryptedPasswordException => ExitCode.Usage,
        MembershipException { Reason: MembershipError.Invalid or MembershipError.UnknownNode } => ExitCode.Usage,
        OutcomeUnknownException => ExitCode.Unknown,
        AccessDeniedException => ExitCode.Denied,
        UserManagementException { Reason: UserManagementError.UserNotFound or UserManagementError.RoleNotFound } =>
            ExitCode.Negative,
        _ => ExitCode.NotDone,
    };

    /// <summary>What to tell the person: one line, without a stack trace.</summary>
    public static string Describe(Exception failure) => OneLine(Lack(failure) ?? failure switch
    {
        InvalidRequestException => $"invalid request: {failure.Message}",
        UnencryptedPasswordException { Host: var host } =>
            $"a password is not sent to {host} without TLS; use --cacert, or else {UserArguments.WithoutTls}",
        StoreFullException => $"store full: {failure.Message}",
        AccessDeniedException denied => WithoutNotDone(denied.Message).TrimEnd('.') + Advice(denied),
        UserManagementException => WithoutNotDone(failure.Message).TrimEnd('.'),
        NotDoneException => $"not applied: {WithoutNotDone(failure.Message)}",
        OutcomeUnknownException => $"outcome unknown: {failure.Message}",
        RecoverKvException or NodeFailedException or UsageException or CommandFailedException => failure.Message,
        OperationCanceledException => "interrupted",
        IOException or UnauthorizedAccessException => failure.Message,
        _ => $"unexpected {failure.GetType().Name}: {failure.Message}{Place(failure)}",
    });

    /// <summary>The message of a failure, or the resource whose lack has caused it.</summary>
    public static string Cause(Exception failure) => Lack(failure) ?? failure.Message;

    private static string Advice(AccessDeniedException denied) =>
        denied.AccessError == AccessError.Unauthenticated ? " (log in with --user, or with a client certificate)" : "";

    /// <summary>The reason alone, where a text also says that something was not done.</summary>
    private static string WithoutNotDone(string text) =>
        text.Split(": ", 2) is [var outcome, var reason]
        && outcome.Split(' ', 3) is ["The", _, "was not applied" or "failed"]
            ? reason
            : text;

    /// <summary>What the system lacks, wherever it was found and however it was wrapped up.</summary>
    private static string? Lack(Exception failure)
    {
        for (var cause = failure; cause is not null; cause = cause.InnerException)
        {
            if (cause.Message.Contains("Too many open files", StringComparison.Ordinal)) return TooManyFiles;
            // .NET also calls it so when there is no file for what a thread needs.
            if (cause is OutOfMemoryException) return CanOpenFile() ? "out of memory" : TooManyFiles;
            if (cause is FileNotFoundException or FileLoadException
                && cause.Message.StartsWith("Could not load file or assembly", StringComparison.Ordinal))
                return CannotLoad;
        }

        return null;
    }

    private static bool CanOpenFile()
    {
        try
        {
            using var file = File.OpenHandle(OperatingSystem.IsWindows() ? "NUL" : "/dev/null");
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Where a failure that nobody expected began, for who has to find it.</summary>
    private static string Place(Exception failure) =>
        failure.StackTrace?.Split('\n', 2)[0].Trim() is { Length: > 0 } first ? $" ({first})" : "";

    /// <summary>A text as a single line, with control characters escaped.</summary>
    public static string OneLine(string text)
    {
        var words = text.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return ControlCharacters.Escape(string.Join(' ', words));
    }
}
