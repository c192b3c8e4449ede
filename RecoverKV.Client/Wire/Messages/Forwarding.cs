namespace RecoverKV.Client.Contracts;

/// <summary>A request that a node makes for a client of its fronts, or the reply to such a request. A node accepts it
/// only on a connection that has logged in as a node.</summary>
/// <param name="Principal">The client's principal.</param>
/// <param name="Message">The request or the reply.</param>
internal sealed record Forwarded(Principal Principal, IClientMessage Message) : IClientMessage
{
    /// <summary>The message as it is sent for a principal; unchanged without one.</summary>
    public static IClientMessage For(Principal? principal, IClientMessage message) =>
        principal is null ? message : new Forwarded(principal, message);
}

/// <summary>The writes of several principals, which the sequencer receives together.</summary>
/// <param name="Batches">Each has a <see cref="WriteBatch"/>, and gets replies of its own.</param>
internal sealed record ForwardedWrites(IReadOnlyList<Forwarded> Batches) : IClientMessage;
