using Akka.Actor;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>The sender of what a node has forwarded. Replies go back through this node's replica. Immutable.</summary>
internal sealed class PeerFront(NodeId node, bool isOwn, IActorRef replica) : MinimalActorRef, IConnection
{
    /// <summary>To the replica.</summary>
    public sealed record Reply(NodeId To, Forwarded Message);

    /// <inheritdoc/>
    public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "fronts" / node.Name;

    /// <inheritdoc/>
    public override IActorRefProvider Provider => ((IInternalActorRef)replica).Provider;

    /// <inheritdoc/>
    public Principal Principal => Principal.Node;

    /// <inheritdoc/>
    public string From => isOwn ? "a front of this node" : $"a front of node {node}";

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is Forwarded reply) replica.Tell(new Reply(node, reply), ActorRefs.NoSender);
    }
}
