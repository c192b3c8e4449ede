using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands;
using RecoverKV.Server;
using RecoverKV.Server.Backups;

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

    /// <summary>The exit code of a failure.</summary>
    public static int CodeOf(Exception failure) => failure switch
    {
        UsageException or InvalidRequestException or InvalidSettingsException => ExitCode.Usage,
        UnencryptedPasswordException or ArchiveChoiceException => ExitCode.Usage,
        MembershipException { Reason: MembershipError.Invalid or MembershipError.UnknownNode } => ExitCode.Usage,
        SpaceException { Reason: SpaceError.Invalid } => ExitCode.Usage,
        OutcomeUnknownException => ExitCode.Unknown,
        AccessDeniedException => ExitCode.Denied,
        UserManagementException { Reason: UserManagementError.UserNotFound or UserManagementError.RoleNotFound } =>
            ExitCode.Negative,
        _ => ExitCode.NotDone,
    };

    /// <summary>What to tell the person: one line, without a stack trace.</summary>
    public static string Describe(Exception failure) => Printable.Line(failure switch
    {
        _ when FailureText.Lack(failure) is { } lack => lack,
        InvalidRequestException => $"invalid request: {failure.Message}",
        UnencryptedPasswordException { Host: var host } =>
            $"a password is not sent to {host} without TLS; use --cacert, or else {UserArguments.WithoutTls}",
        StoreFullException => $"store full: {failure.Message}",
        AccessDeniedException denied => WithoutNotDone(denied.Message).TrimEnd('.') + Advice(denied),
        UserManagementException => WithoutNotDone(failure.Message).TrimEnd('.'),
        CompactedException { IsDuringScan: true } =>
            "the read is incomplete, because its revision was compacted meanwhile; repeat it, raise history.keep-bytes "
            + "or history.keep-time, use `dump --at-one-point`, or give dump, scan or get --mixed-revisions",
        NotDoneException => $"not applied: {WithoutNotDone(failure.Message)}",
        OutcomeUnknownException => $"outcome unknown: {failure.Message}",
        UsageException or CommandFailedException or ArchiveChoiceException or BadCatalogueException => failure.Message,
        _ => FailureText.Describe(failure),
    });

    private static string Advice(AccessDeniedException denied) =>
        denied.AccessError == AccessError.Unauthenticated ? " (log in with --user, or with a client certificate)" : "";

    /// <summary>The reason alone, where a text also says that something was not done.</summary>
    private static string WithoutNotDone(string text) =>
        text.Split(": ", 2) is [var outcome, var reason]
        && outcome.Split(' ', 3) is ["The", _, "was not applied" or "failed"]
            ? reason
            : text;
}
