using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Listener;

/// <summary>
/// A node's connections, straight on the sockets of .NET and on the <see cref="Strand"/> of the actor system. One port
/// takes all of them; the first frame says what one is for, before anything else is read of it. Those of peers, once
/// they have proven to be nodes, carry what Akka's own TCP transport would, which moves each message through an event
/// loop's thread on the way in and out and doubles the time of a call. Those of clients are the
/// <see cref="ClientListener"/>'s; Akka does not see them. Of that transport's settings it knows those of addresses,
/// sizes, backlog and connection timeout.
/// </summary>
internal sealed class SocketTransport : Transport
{
    private const string Ending = "the actor system is shutting down";
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<AkkaLink, EndPoint?> _links = [];

    // Those that peers made, by where they come from: a lane names the one that it belongs to.
    private readonly ConcurrentDictionary<EndPoint, AkkaLink> _fromPeers = [];
    private readonly TaskCompletionSource<IAssociationEventListener> _listener =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ILoggingAdapter _log;
    private readonly Strand _strand;
    private readonly int _longest;
    private readonly FileDescriptorBudget _descriptors = FileDescriptorBudget.OfProcess;
    private readonly PendingHandshakes _handshakes;
    private readonly ConnectionAcceptor _acceptor;
    private readonly PeerConnector _connector;
    private readonly ListenerContext _context;
    private readonly ClientListener _clients;
    private readonly RateLimitedLog _warnings;
    private readonly RateLimitedLog _ofPeers;
    private Action _stopListening = static () => { };
    private IDisposable? _loop;
    private volatile bool _ends;
    private Address? _local;

    /// <summary>Called by Akka, with the settings of <c>akka.remote.dot-netty.tcp</c>.</summary>
    public SocketTransport(ActorSystem system, Config config)
    {
        if (config.GetBoolean("enable-ssl"))
        {
            throw new ConfigurationException(
                "enable-ssl is not supported; use recoverkv.tls to encrypt connections");
        }

        (System, Config) = (system, config);
        SchemeIdentifier = "tcp";
        _log = Logging.GetLogger(system, this);
        _warnings = new RateLimitedLog(_log.Write);
        _ofPeers = new RateLimitedLog(_log.Write);
        _strand = Strands.Of(system);
        _context = ListenerContext.Of(system)
            ?? throw new ConfigurationException(
                "SocketTransport can be used only in the actor system of a RecoverKV node");
        _longest = (int)SizeOf("maximum-frame-size");
        MaximumPayloadBytes = _longest;
        _handshakes = new PendingHandshakes(_descriptors.Silent, Silence, _context.Delays);
        _clients = new ClientListener(
            (ExtendedActorSystem)system, _context, _strand, line => _warnings.Add(LogEvents.ClientDisconnected, line));
        _acceptor = new ConnectionAcceptor(_context, _descriptors, _clients, _warnings, _ofPeers);
        SilenceDetector.Delays.AddOrUpdate(system.EventStream, _context.Delays);
        _connector = new PeerConnector(_context, PeerConnector.TimeoutOf(config), Reserve);
        _context.LinksWith = LinksWith;
    }

    /// <inheritdoc/>
    public override bool IsResponsibleFor(Address remote) => true;

    /// <inheritdoc/>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        ResolveCache.EndWith(System);
        var host = Config.GetString("hostname") is { Length: > 0 } name ? name : IPAddress.Any.ToString();
        var addresses = await ListenAddresses
            .OfAsync(host, _context.Resolver, _log.Write, Config.GetBoolean("dns-use-ipv6")).ConfigureAwait(false);
        var servers = ListenAddresses.Bind(addresses, Config.GetInt("port"), Config.GetInt("backlog"), Prepare);
        var listeners = servers.ConvertAll(server => new NodeSockets.Listener(server));
        _stopListening = () => listeners.ForEach(listener => listener.Dispose());
        _loop = _acceptor.KeepLoop();
        var bound = ((IPEndPoint)servers[0].LocalEndPoint!).Port;
        var known = Config.GetString("public-hostname") is { Length: > 0 } other ? other : host;
        _local = new Address(
            SchemeIdentifier, System.Name, Hosts.Normalize(known, bare: true) ?? known,
            Config.GetInt("public-port") is > 0 and var port ? port : bound);
        foreach (var listener in listeners) _ = AcceptAsync(listener);
        return (_local, _listener);
    }

    /// <inheritdoc/>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        // Whatever a message says of where to answer: nodes are connected to, and nobody else.
        if (_context.Find(remoteAddress.Host ?? "", remoteAddress.Port ?? 0) is not { } member)
            throw new InvalidAssociationException($"{remoteAddress} is not the address of a known node");
        try
        {
            var (socket, stream, incoming) = await _connector.ConnectAsync(member).ConfigureAwait(false);
            Log(LogEvents.PeerReachable, member, _context.Unreachable.Reached(member));
            MetricsOf(member.Node.Name).Connected(socket);
            var main = ((IPEndPoint)socket.LocalEndPoint!, (IPEndPoint)socket.RemoteEndPoint!);
            var lane = new PriorityConnection(
                async () => (await _connector.ConnectAsync(member, main).ConfigureAwait(false)).Stream, _strand);
            return Link(socket, stream, incoming, remoteAddress, member.Node.Name, lane);
        }
        catch (Exception e) when (PeerConnector.IsFailure(e))
        {
            MetricsOf(member.Node.Name).Failed();
            var why = e is OperationCanceledException ? "timed out" : e.Message;
            var failure = new InvalidAssociationException($"Cannot connect to {remoteAddress}: {why}", e);
            if (!_context.Peers.IsExpected(member)) throw failure;
            if (PeerConnector.IsRejection(e))
            {
                _context.Refused(e.Message);
                _ofPeers.Add(LogEvents.PeerRejected, e.Message);
                Log(LogEvents.PeerReachable, member, _context.Unreachable.Reached(member));
            }
            else
            {
                Log(LogEvents.PeerUnreachable, member, _context.Unreachable.Failed(member, e));
            }

            throw failure;
        }
    }

    /// <inheritdoc/>
    public override Task<bool> Shutdown()
    {
        // Akka also calls this when one of its remoting actors has failed, and lets the actor system run on.
        _context.Closed.TrySetResult(null);
        _ends = true;
        _stopListening();
        _handshakes.Close();
        _context.Delays.Close();
        foreach (var link in _links.Keys) link.Disassociate(Ending, _log);
        _clients.Close();
        _loop?.Dispose();
        return Task.FromResult(true);
    }

    private PeerMetrics MetricsOf(string node) => NodeMetrics.Of(System).Peer(node);

    private void Log(LogEventType type, Member peer, string? line)
    {
        if (line is not null && !_ends) _log.Write(type, line, ("peer", peer.Node.Name));
    }

    private void Prepare(Socket server)
    {
        _descriptors.Check(server);
        // Connections inherit them, from their first segment on.
        SetBuffers(server);
    }

    private void Reserve(Socket socket)
    {
        if (!_descriptors.MayKeep(socket, isPeer: true)) throw new TooFewDescriptorsException(_descriptors.Limit);
        SetBuffers(socket);
    }

    private AkkaLink Link(
        Socket socket, Stream stream, FrameReader incoming, Address remote, string node,
        PriorityConnection? lane = null, EndPoint? from = null)
    {
        incoming.Trust(_longest);
        var filter = new PeerFilter(node, _context.Peers, line => _ofPeers.Add(LogEvents.PeerMessageDropped, line));
        var memory = _context.Settings.Memory;
        var frames = new FrameLink(socket, stream, _strand, incoming, lane, waiting: memory.Cap(Use.PeerLink))
        {
            Meter = memory.Pool?.Budget,
        };
        var link = new AkkaLink(frames, filter, _local!, remote, Forget)
        {
            Traffic = MetricsOf(node).Traffic,
            Arrivals = _context.Arrivals,
        };
        _links.TryAdd(link, from);
        if (from is not null) _fromPeers[from] = link;
        if (_ends) link.Disassociate(Ending, _log);
        return link;
    }

    private void Forget(AkkaLink link)
    {
        if (_links.TryRemove(link, out var peer) && peer is not null)
            _fromPeers.TryRemove(KeyValuePair.Create(peer, link));
        if (!_ends && LinksWith(link.Peer) == default) _ = ReportAsync(new(link.Peer));
    }

    private (bool Outgoing, bool Incoming) LinksWith(string peer)
    {
        var (outgoing, incoming) = (false, false);
        foreach (var (link, from) in _links)
            if (link.Peer == peer) (outgoing, incoming) = (outgoing || from is null, incoming || from is not null);
        return (outgoing, incoming);
    }

    private async Task ReportAsync(PeerDisconnected lost) => (await _context.Gateway.ConfigureAwait(false)).Tell(lost);

    private void SetBuffers(Socket socket)
    {
        if (SizeOf("send-buffer-size") is > 0 and var outgoing) socket.SendBufferSize = (int)outgoing;
        if (SizeOf("receive-buffer-size") is > 0 and var incoming) socket.ReceiveBufferSize = (int)incoming;
    }

    private async Task AcceptAsync(NodeSockets.Listener server)
    {
        var listener = await _listener.Task.ConfigureAwait(false);
        await NodeSockets.AcceptAllAsync(
            server.AcceptAsync, socket => _clients.Errors.Observe("a handshake", WelcomeAsync(socket, listener)),
            _warnings, cause => _context.Closed.TrySetResult(cause)).ConfigureAwait(false);
    }

    /// <summary>What was accepted becomes a connection once it has said what it is for.</summary>
    private async Task WelcomeAsync(Socket socket, IAssociationEventListener listener)
    {
        if (!_descriptors.MayKeep(socket, isPeer: true))
        {
            socket.Dispose();
            _acceptor.WarnAtLimit();
            return;
        }

        var incoming = _clients.NewReader();
        // The loop that accepts connections does not do the work of a handshake itself.
        var accepted = await _handshakes
            .ListenAsync(socket, limit => NodeThreads.StartAsync(() => GreetAsync(limit)), _acceptor.WarnAtLimit)
            .ConfigureAwait(false);
        if (accepted is null) return;
        try
        {
            var (request, stream, client, space) = accepted;
            PeerConnector.Prepare(socket);
            var from = (IPEndPoint)socket.RemoteEndPoint!;
            if (space is not null)
            {
                // A space has its own memory for requests. Its client has waited for the echo of its name.
                incoming.Dispose();
                space.Enter(socket, stream, space.NewReader(), request, client!);
            }
            else if (request.Role is Role.Spaces or Role.Tunnel && _context.Spaces is { } spaces)
            {
                spaces.Accept(request, new PeerConnection(socket, stream, incoming));
            }
            else if (request.Role == Role.Client)
            {
                _clients.Enter(socket, stream, incoming, request, client!);
            }
            else if (request.Role == Role.Node)
            {
                var remote = new Address(
                    SchemeIdentifier, System.Name, Hosts.Normalize($"{from.Address}", bare: true), from.Port);
                listener.Notify(
                    new InboundAssociation(Link(socket, stream, incoming, remote, request.From, from: from)));
            }
            else if (request.Role == Role.Pool && _context.AcceptForPool is { } accept)
            {
                accept(new PeerConnection(socket, stream, incoming), request.From);
            }
            else if (request.Role == Role.Lane
                && _fromPeers.TryGetValue(new IPEndPoint(from.Address, request.Port), out var link)
                && link.Peer == request.From)
            {
                incoming.Trust(_longest);
                link.Link.Take(stream, incoming);
            }
            else
            {
                await stream.DisposeAsync().ConfigureAwait(false);
                incoming.Dispose();
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It has gone already.
            await accepted.Stream.DisposeAsync().ConfigureAwait(false);
        }

        Task<AcceptedConnection?> GreetAsync(CancellationToken limit) =>
            _acceptor.HandshakeAsync(socket, incoming, limit);
    }

    private long SizeOf(string setting) =>
        Config.GetByteSize(setting) ?? throw new ConfigurationException($"{setting} is missing");
}
