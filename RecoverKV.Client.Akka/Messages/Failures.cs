namespace RecoverKV.Client.Akka;

/// <summary>Why a request failed. Later releases may add values.</summary>
public enum FailureReason
{
    /// <summary>The cluster did not answer in time, for example because it has no majority.</summary>
    Unavailable = 0,

    /// <summary>The store actor has too many requests in flight, or too many watches.</summary>
    Busy = 1,

    /// <summary>The request is malformed or exceeds a limit. Sending it again does not help.</summary>
    Invalid = 2,

    /// <summary>The write would add data, and a node is out of memory or disk space.</summary>
    StoreFull = 3,

    /// <summary>The lease does not exist. It may have expired or been revoked.</summary>
    LeaseUnknown = 4,

    /// <summary>A lease with the requested id already exists.</summary>
    LeaseExists = 5,

    /// <summary>The revision has been compacted.</summary>
    Compacted = 6,

    /// <summary>The revision does not exist yet.</summary>
    RevisionUnknown = 7,

    /// <summary>The write keeps the value or the lease of a key that does not exist.</summary>
    KeyUnknown = 8,

    /// <summary>
    /// The cluster no longer remembers the session or the result of this number. The write is not applied now, but an
    /// earlier copy may have been. Sending it again does not help; open a new session for further writes.
    /// </summary>
    SessionExpired = 9,

    /// <summary>The reply would not fit into one message.</summary>
    ReplyTooLarge = 10,

    /// <summary>
    /// Authentication is enabled, and the store actor has no user. A node's actor needs a client certificate or
    /// <c>recoverkv.actors.user</c>, and a local one valid credentials in its options.
    /// </summary>
    Unauthenticated = 11,

    /// <summary>No role of the store actor's user allows the request.</summary>
    PermissionDenied = 12,

    /// <summary>The cluster or the key space was restored, replaced or deleted, which ends its watches.</summary>
    ClusterReplaced = 13,

    /// <summary>The nodes and the application reject each other because of a certificate, a TLS setting or the spelling
    /// of an address. Sending the request again does not help.</summary>
    ConnectionRejected = 14,

    /// <summary>The application has disposed the client that it gave to the store actor.</summary>
    ClientClosed = 15,
}

/// <summary>The reply to a request that failed: <see cref="NotApplied"/> or <see cref="OutcomeUnknown"/>.</summary>
/// <param name="Reason">The kind of failure.</param>
/// <param name="Message">One line for a person, which names the cause.</param>
public abstract record StoreFailure(FailureReason Reason, string Message) : StoreReply
{
    /// <summary>Whether a later attempt, or one at another node, may succeed as it is.</summary>
    internal bool IsTransient => Reason is FailureReason.Unavailable or FailureReason.Busy;
}

/// <summary>The request was not applied and never will be. Nothing was changed.</summary>
/// <param name="Reason">The kind of failure.</param>
/// <param name="Message">One line for a person, which names the cause.</param>
public sealed record NotApplied(FailureReason Reason, string Message) : StoreFailure(Reason, Message)
{
    /// <summary>
    /// With <see cref="FailureReason.Compacted"/>, the oldest revision that can still be read and watched, or 0 if it
    /// is unknown.
    /// </summary>
    public long FirstRevision { get; init; }
}

/// <summary>
/// The write may or may not have been applied, and may still be applied later. If it has a
/// <see cref="StoreWrite.Session"/>, send it again to learn its result.
/// </summary>
/// <param name="Reason">The kind of failure.</param>
/// <param name="Message">One line for a person, which names the cause.</param>
public sealed record OutcomeUnknown(FailureReason Reason, string Message) : StoreFailure(Reason, Message);
