using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Pool;

/// <summary>The connections of the pool's actor system. It has no port of its own: the node's listener authenticates a
/// peer and hands the connection over.</summary>
internal sealed class PoolTransport : Transport
{
    private const string Ending = "the pool's actor system is shutting down";

    private readonly ConcurrentDictionary<AkkaLink, bool> _links = [];
    private readonly ListenerContext _context;
    private readonly PeerConnector _connector;
    private readonly ILoggingAdapter _log;
    private readonly RateLimitedLog _dropped;
    private readonly Address _local;
    private volatile bool _ends;

    /// <summary>Called by Akka.</summary>
    public PoolTransport(ActorSystem system, Config config)
    {
        (System, Config, SchemeIdentifier) = (system, config, "tcp");
        _context = ListenerContext.Of(system)!;
        SilenceDetector.Delays.AddOrUpdate(system.EventStream, _context.Delays);
        _connector = new PeerConnector(_context, PeerConnector.TimeoutOf(config), static _ => { });
        _log = Logging.GetLogger(system, this);
        _dropped = new RateLimitedLog(NodeLogger.Of(system).For(nameof(PoolTransport)));
        _local = new Address(SchemeIdentifier, system.Name, _context.Settings.Self.Host, _context.Settings.Self.Port);
        MaximumPayloadBytes = _context.FrameSize;
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        ResolveCache.EndWith(System);
        var listener = new TaskCompletionSource<IAssociationEventListener>();
        _context.AcceptForPool = (connection, peer) => _ = AcceptAsync(listener.Task, connection, peer);
        return Task.FromResult((_local, listener));
    }

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        try
        {
            var at = ContactPoint.TryParse($"{remoteAddress.Host}:{remoteAddress.Port}")
                ?? throw new IOException("the address is invalid");
            var (connection, identity) = await _connector.IdentifyAsync(at, Role.Pool).ConfigureAwait(false);
            return Link(connection, identity.Member.Node.Name, remoteAddress);
        }
        catch (Exception e) when (PeerConnector.IsFailure(e))
        {
            throw new InvalidAssociationException($"Cannot connect to {remoteAddress}: {e.Message}", e);
        }
    }

    public override Task<bool> Shutdown()
    {
        (_ends, _context.AcceptForPool) = (true, null);
        foreach (var link in _links.Keys) link.Disassociate(Ending, _log);
        return Task.FromResult(true);
    }

    private async Task AcceptAsync(Task<IAssociationEventListener> listener, PeerConnection connection, string peer)
    {
        var from = (IPEndPoint)connection.Socket.RemoteEndPoint!;
        var remote = _local.WithHost(Hosts.Normalize($"{from.Address}", bare: true)).WithPort(from.Port);
        var link = Link(connection, peer, remote);
        (await listener.ConfigureAwait(false)).Notify(new InboundAssociation(link));
    }

    private AkkaLink Link(PeerConnection connection, string peer, Address remote)
    {
        var (socket, stream, incoming) = connection;
        incoming.Trust(_context.FrameSize);
        var filter = new PeerFilter(peer, peers: null, line => _dropped.Add(LogEvents.PeerMessageDropped, line));
        var link = new AkkaLink(
            new FrameLink(socket, stream, Strands.Of(System), incoming), filter, _local, remote,
            closed => _links.TryRemove(closed, out _));
        _links.TryAdd(link, true);
        if (_ends) link.Disassociate(Ending, _log);
        return link;
    }
}
