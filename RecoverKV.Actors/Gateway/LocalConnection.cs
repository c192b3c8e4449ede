using System.Globalization;
using Akka.Actor;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Gateway;

/// <summary>A client of the gateway in the node's own process. Messages pass as objects, without a socket or any
/// encoding. Thread-safe.</summary>
/// <param name="system">The node's actor system.</param>
/// <param name="gateway">The gateway.</param>
/// <param name="principal">For whom the client acts.</param>
/// <param name="received">Receives the replies. It runs on the replica's executor, so it must be brief.</param>
/// <param name="takesChanges">Whether the client can take more watch events now.</param>
internal sealed class LocalConnection(
    ExtendedActorSystem system, IActorRef gateway, Principal principal, Action<IClientMessage> received,
    Func<bool> takesChanges) : MinimalActorRef, IConnection
{
    private static long s_last;
    private readonly Strand _strand = Strands.Of(system);

    /// <inheritdoc/>
    public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / "local"
        / Interlocked.Increment(ref s_last).ToString(CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public override IActorRefProvider Provider { get; } = system.Provider;

    /// <inheritdoc/>
    public Principal Principal => principal;

    /// <inheritdoc/>
    public string From => "a front of this node";

    /// <summary>R14: whether the client can take more watch events now.</summary>
    public bool TakesChanges => takesChanges();

    /// <summary>Sends a request.</summary>
    public void Send(IClientMessage request) => gateway.Tell(request, this);

    /// <summary>Sends a request that is quick to handle. An idle node does so on this thread, which saves waking
    /// another one, so the reply may arrive before this returns. The caller must hold no lock.</summary>
    public void SendInline(IClientMessage request) => _strand.ExecuteHere(new Delivery(this, request));

    /// <summary>Ends the client's watches.</summary>
    public void Close() => gateway.Tell(ClientConnection.Gone.Instance, this);

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is IClientMessage reply) received(reply);
    }

    private sealed class Delivery(LocalConnection connection, IClientMessage request) : IThreadPoolWorkItem
    {
        public void Execute() => connection.Send(request);
    }
}
