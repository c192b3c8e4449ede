namespace RecoverKV.Client;

/// <summary>
/// The request was refused because of who made it: see <see cref="AuthenticationFailedException"/> and
/// <see cref="PermissionDeniedException"/>. Nothing was changed.
/// </summary>
public abstract class AccessDeniedException : NotDoneException
{
    private protected AccessDeniedException(string message, Exception? inner) : base(message, inner) => Refused = true;
}

/// <summary>
/// The client is not logged in. It has no credentials although authentication is enabled, its password is wrong, or its
/// user has been deleted.
/// </summary>
public sealed class AuthenticationFailedException : AccessDeniedException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public AuthenticationFailedException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>None of the user's roles allows the request, or the client's certificate names no existing user.</summary>
public sealed class PermissionDeniedException : AccessDeniedException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public PermissionDeniedException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>Why a cluster refused a request about its users or roles. Later releases may add values.</summary>
public enum UserManagementError
{
    /// <summary>A user of that name exists.</summary>
    UserExists = 0,

    /// <summary>There is no such user.</summary>
    UserNotFound = 1,

    /// <summary>A role of that name exists.</summary>
    RoleExists = 2,

    /// <summary>There is no such role.</summary>
    RoleNotFound = 3,

    /// <summary>The user does not have the role.</summary>
    RoleNotGranted = 4,

    /// <summary>The role has no permission on exactly that range.</summary>
    PermissionNotGranted = 5,

    /// <summary>Authentication cannot be enabled without the user <c>root</c>.</summary>
    RootUserMissing = 6,

    /// <summary>Authentication cannot be enabled unless the user <c>root</c> has the role <c>root</c>.</summary>
    RootRoleMissing = 7,

    /// <summary>The user <c>root</c> and its role must remain while authentication is enabled.</summary>
    RootRequired = 8,

    /// <summary>A user, a role, or all of them together would become too large.</summary>
    TooLarge = 9,
}

/// <summary>The cluster refused a request about its users or roles. Nothing was changed.</summary>
public sealed class UserManagementException : NotDoneException
{
    /// <summary>Creates the exception with a reason code, a one-line message and an optional cause.</summary>
    public UserManagementException(UserManagementError reason, string message, Exception? inner = null)
        : base(message, inner) => (Reason, Refused) = (reason, true);

    /// <summary>Why the request was refused.</summary>
    public UserManagementError Reason { get; }
}

/// <summary>A password would have been sent to another machine without TLS.</summary>
internal sealed class UnencryptedPasswordException(string host) : ArgumentException(
    $"A password is not sent to {host} without TLS; set {nameof(RecoverKvClientOptions.Tls)}, or else "
    + $"{nameof(RecoverKvClientOptions.AllowPasswordWithoutTls)}.")
{
    /// <summary>That machine.</summary>
    internal string Host => host;
}
