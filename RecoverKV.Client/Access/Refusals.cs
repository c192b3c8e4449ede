using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>Interprets the replies that carry an <see cref="AccessError"/>. Stateless.</summary>
internal static class Refusals
{
    /// <summary>How a node says that a request has no user.</summary>
    internal const string NotLoggedIn = "the client has not logged in";

    /// <summary>The message of a refusal for a front whose clients cannot log in, because a setting names their
    /// user.</summary>
    internal static string NamingSetting(string message, string? setting) =>
        setting is null ? message : message.Replace(NotLoggedIn, $"{setting} is not set", StringComparison.Ordinal);

    /// <summary>The exception for a refusal.</summary>
    /// <param name="error">The node's reason, other than <see cref="AccessError.None"/>.</param>
    /// <param name="outcome">The start of the message, such as "The read failed".</param>
    /// <param name="text">The reason in words.</param>
    internal static NotDoneException ExceptionOf(AccessError error, string outcome, string? text)
    {
        var message = $"{outcome}: {text?.TrimEnd('.') ?? "permission denied"}.";
        if (NeedsLogin(error)) return new AuthenticationFailedException(message) { AccessError = error };
        return ReasonOf(error) is { } reason
            ? new UserManagementException(reason, message) { AccessError = error }
            : new PermissionDeniedException(message) { AccessError = error };
    }

    /// <summary>Whether a new login could turn this refusal into a success.</summary>
    internal static bool NeedsLogin(AccessError error) =>
        error is AccessError.Unauthenticated or AccessError.LoginEnded;

    /// <summary>Whether a message has such a refusal.</summary>
    internal static bool NeedsLogin(IClientMessage message) => message switch
    {
        WriteReplies replies => Any(replies.Answers.Items(), static answer => answer.Error),
        ReadReplies replies => Any(replies.Answers.Items(), static answer => answer.Error),
        WatchReplies replies => Any(replies.Answers.Items(), static answer => answer.Error),
        IReply reply => NeedsLogin(reply.Error),
        _ => false,
    };

    /// <summary>
    /// Rewrites such refusals so that the write pipeline sends the writes again. They need a new session, because the
    /// old one may belong to another principal, and may have stored the refusal as its answer.
    /// </summary>
    internal static WriteReplies ForRetry(WriteReplies replies) => replies with
    {
        Answers =
        [
            .. replies.Answers.Select(answer => NeedsLogin(answer.Error)
                ? new WriteAnswer(
                    answer.Session, answer.Number,
                    answer.Session == 0 ? WriteStatus.Busy : WriteStatus.SessionUnknown, 0, [], answer.Text)
                : answer),
        ],
    };

    private static bool Any<T>(ReadOnlySpan<T> answers, Func<T, AccessError> errorOf)
    {
        foreach (var answer in answers)
            if (NeedsLogin(errorOf(answer))) return true;
        return false;
    }

    private static UserManagementError? ReasonOf(AccessError error) => error switch
    {
        AccessError.UserExists => UserManagementError.UserExists,
        AccessError.UserUnknown => UserManagementError.UserNotFound,
        AccessError.RoleExists => UserManagementError.RoleExists,
        AccessError.RoleUnknown => UserManagementError.RoleNotFound,
        AccessError.RoleNotGranted => UserManagementError.RoleNotGranted,
        AccessError.PermissionNotGranted => UserManagementError.PermissionNotGranted,
        AccessError.RootUserMissing => UserManagementError.RootUserMissing,
        AccessError.RootRoleMissing => UserManagementError.RootRoleMissing,
        AccessError.RootRequired => UserManagementError.RootRequired,
        AccessError.TooLarge => UserManagementError.TooLarge,
        _ => null,
    };
}
