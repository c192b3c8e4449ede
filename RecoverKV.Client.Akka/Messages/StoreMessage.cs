namespace RecoverKV.Client.Akka;

/// <summary>
/// The base class of all messages of the actor API. Messages are immutable: a request copies the keys, values and lists
/// that it is given.
/// </summary>
public abstract record StoreMessage
{
    private protected StoreMessage()
    {
    }

    /// <summary>
    /// A number that the sender of a request chooses and that every reply to the request repeats. It lets an actor
    /// that uses <c>Tell</c> match replies to requests. The store does not interpret it.
    /// </summary>
    public long CorrelationId { get; init; }
}

/// <summary>
/// A request to the store actor. The reply is the one that the request's type names, or a <see cref="StoreFailure"/>.
/// </summary>
public abstract record StoreRequest : StoreMessage
{
    private protected StoreRequest()
    {
    }
}

/// <summary>A message from the store to the sender of a request.</summary>
public abstract record StoreReply : StoreMessage
{
    private protected StoreReply()
    {
    }
}
