using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>
/// The base class of the errors that a <see cref="RecoverKvClient"/> reports. The message is a single line meant for a
/// person.
/// </summary>
public class RecoverKvException : Exception
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public RecoverKvException(string message, Exception? inner = null) : base(message, inner) { }

    /// <summary>Whether the request got no response. The subclasses of <see cref="NotDoneException"/> are
    /// refusals.</summary>
    internal bool IsUnanswered => this is OutcomeUnknownException || GetType() == typeof(NotDoneException);
}

/// <summary>The request was not applied and never will be. Nothing was changed.</summary>
public class NotDoneException : RecoverKvException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public NotDoneException(string message, Exception? inner = null) : base(message, inner) { }

    /// <summary>Whether a node declined an order, rather than nobody being there to do it.</summary>
    internal bool Refused { get; init; }

    /// <summary>Whether the node runs a release that does not know the request.</summary>
    internal bool IsUnsupported { get; init; }

    /// <summary>The node's reason, if users and roles are the reason.</summary>
    internal AccessError AccessError { get; init; }
}

/// <summary>
/// The write was not applied because it would add data and a node is out of memory or disk space. Deletions still
/// succeed, and other writes succeed again once space is available.
/// </summary>
public sealed class StoreFullException : NotDoneException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public StoreFullException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>
/// The request was not applied because the lease does not exist. It may have expired or been revoked.
/// </summary>
public sealed class LeaseUnknownException : NotDoneException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public LeaseUnknownException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>The lease was not granted because a lease with the requested id already exists.</summary>
public sealed class LeaseExistsException : NotDoneException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public LeaseExistsException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>The request was not applied because the requested revision has been compacted.</summary>
public sealed class CompactedException : NotDoneException
{
    /// <summary>
    /// Creates the exception with a one-line message, the oldest available revision and an optional cause.
    /// </summary>
    public CompactedException(string message, long firstRevision = 0, Exception? inner = null) : base(message, inner) =>
        FirstRevision = firstRevision;

    /// <summary>The oldest revision that can still be read and watched, or 0 if it is unknown.</summary>
    public long FirstRevision { get; }

    /// <summary>Whether a scan, and not its caller, had chosen the revision.</summary>
    internal bool IsDuringScan { get; init; }
}

/// <summary>The request was not applied because the requested revision does not exist yet.</summary>
public sealed class RevisionUnknownException : NotDoneException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public RevisionUnknownException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>The write was not applied because it keeps the value or the lease of a key that does not exist.</summary>
public sealed class KeyUnknownException : NotDoneException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public KeyUnknownException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>
/// The increment was not applied because the value is not a decimal 64-bit integer, or the sum would overflow.
/// </summary>
public sealed class NotANumberException : NotDoneException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public NotANumberException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>
/// A lock or the leadership of an election was not acquired because another client held it for the whole wait.
/// </summary>
public sealed class TakenException : NotDoneException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public TakenException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>
/// The outcome of a write is unknown. It may or may not have been applied, and it may still be applied later if it is
/// in the log waiting to be committed. The client no longer retries it.
/// </summary>
public sealed class OutcomeUnknownException : RecoverKvException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public OutcomeUnknownException(string message, Exception? inner = null) : base(message, inner) { }

    /// <summary>Whether the cluster has forgotten the session or the result, so that no retry can learn it.</summary>
    internal bool IsSessionExpired { get; init; }

    /// <summary>Whether only an earlier call with the same session and number can have been applied.</summary>
    internal bool IsCallRefused { get; init; }
}

/// <summary>
/// The request was not applied because it is invalid or exceeds a limit, for example with an empty key, or a key or
/// value that is too large.
/// </summary>
public sealed class InvalidRequestException : RecoverKvException
{
    /// <summary>Creates the exception with a one-line message and an optional cause.</summary>
    public InvalidRequestException(string message, Exception? inner = null) : base(message, inner) { }
}

/// <summary>A read was abandoned because it would hold more bytes than its caller allows.</summary>
internal sealed class ResponseTooLargeException(string message) : NotDoneException(message);
