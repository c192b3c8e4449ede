namespace RecoverKV.Client.Akka;

/// <summary>
/// A request that changes the store. With a <see cref="Session"/> and a <see cref="Number"/>, it takes effect at most
/// once, however often and to whichever node it is sent. Every copy is answered with the result of the first.
/// </summary>
public abstract record StoreWrite : StoreRequest
{
    private protected StoreWrite()
    {
    }

    /// <summary>The session from <see cref="SessionOpened"/>, or null for a write that is not sent again.</summary>
    public WriteSession? Session { get; init; }

    /// <summary>
    /// The number of the write within its <see cref="Session"/>. Count up from 1, and use a number for one write only.
    /// </summary>
    public long Number { get; init; }

    /// <summary>Whether no earlier copy can be applied, so that a refusal of this one is final.</summary>
    internal bool IsOnlyCopy { get; init; }
}

/// <summary>
/// A session, in which the cluster remembers the results of numbered writes. It is valid on every node. An application
/// may store both fields to continue the session after a restart.
/// </summary>
/// <param name="Cluster">The id of the cluster that opened the session.</param>
/// <param name="Id">The id of the session within that cluster.</param>
public readonly record struct WriteSession(Guid Cluster, long Id);

/// <summary>Opens a session for numbered writes. The reply is <see cref="SessionOpened"/>.</summary>
/// <remarks>Sessions need not be closed: the cluster evicts the least recently used ones.</remarks>
public sealed record OpenSession : StoreRequest;

/// <summary>The reply to <see cref="OpenSession"/>.</summary>
/// <param name="Session">The value for <see cref="StoreWrite.Session"/>.</param>
public sealed record SessionOpened(WriteSession Session) : StoreReply;
