using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Threading;

namespace RecoverKV.Server.ActorApi;

/// <summary>
/// Gives Akka.Remote the connections that the <see cref="ActorEndpoint"/> has accepted. The bytes on the wire are those
/// of Akka's own TCP transport, which clients use. That transport is unsuitable in a replica's process: it accepts
/// connections until no file descriptor is left, buffers without limit for a client that does not read, and connects to
/// whatever address a message names as its sender.
/// </summary>
internal sealed class EndpointTransport : Transport
{
    private readonly ClientConnections _connections;

    /// <summary>Called by Akka.</summary>
    public EndpointTransport(ActorSystem system, Config config)
    {
        (System, Config, _connections) = (system, config, ClientConnections.Of(system));
        (SchemeIdentifier, MaximumPayloadBytes) = (_connections.Address.Protocol, _connections.FrameSize);
    }

    /// <inheritdoc/>
    public override bool IsResponsibleFor(Address remote) => true;

    /// <inheritdoc/>
    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        ResolveCache.EndWith(System);
        _connections.Open(Strands.Of(System));
        return Task.FromResult((_connections.Address, _connections.Listener));
    }

    /// <inheritdoc/>
    public override Task<AssociationHandle> Associate(Address remoteAddress)
    {
        // If that client is connected, Akka only reads from its connection. On a new one it will write as well.
        _connections.Close(remoteAddress);
        return Task.FromException<AssociationHandle>(new InvalidAssociationException("The client is not connected."));
    }

    /// <inheritdoc/>
    public override Task<bool> Shutdown()
    {
        _connections.Close();
        // Akka also shuts its transport down when remoting has failed. The endpoint replaces such a system.
        _ = System.Terminate();
        return Task.FromResult(true);
    }
}
