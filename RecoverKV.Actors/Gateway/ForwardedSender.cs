using Akka.Actor;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>The sender of a forwarded request: one principal on a forwarder's connection. Immutable.</summary>
/// <param name="link">The forwarder's connection.</param>
/// <param name="principal">For whom it has forwarded the request.</param>
internal sealed class ForwardedSender(IActorRef link, Principal principal) : MinimalActorRef, IConnection
{
    /// <inheritdoc/>
    public override ActorPath Path => link.Path;

    /// <inheritdoc/>
    public override IActorRefProvider Provider => ((IInternalActorRef)link).Provider;

    /// <inheritdoc/>
    public Principal Principal => principal;

    /// <inheritdoc/>
    public string From => IConnection.OriginOf(link);

    /// <summary>What tells a sender from all others: its connection, and its principal if that is a forwarder's.
    /// Akka's equality compares only paths.</summary>
    public static (IActorRef Link, Principal? For) KeyOf(IActorRef sender) =>
        sender is ForwardedSender forwarded ? (forwarded.Link, forwarded.Principal) : (sender, null);

    private IActorRef Link => link;

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is IClientMessage reply) link.Tell(new Forwarded(principal, reply), sender);
    }
}
