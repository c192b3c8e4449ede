using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Akka.Remote;

/// <summary>Gives the <see cref="StoreTransport"/> its certificate files.</summary>
internal sealed class TlsSetup(TlsOptions files) : Setup
{
    /// <summary>Reads the files, for each connection, to follow a rotation.</summary>
    internal Credentials Load() => Credentials.Load(files.Authority, files.Certificate, files.Key);
}

/// <summary>Published on the event stream. By itself, it says that a large frame is still arriving.</summary>
internal record TransportEvent(Address Node) : INoSerializationVerificationNeeded;

/// <summary>A connection cannot be made.</summary>
/// <param name="Node">The address that was dialled.</param>
/// <param name="Reason">The cause, for a person.</param>
/// <param name="IsRejection">Whether one side does not accept the other, so that no retry helps.</param>
internal sealed record ConnectionFailed(Address Node, string Reason, bool IsRejection) : TransportEvent(Node);

/// <summary>
/// An application's transport for Akka.Remote, on the connections and the TLS rules of the nodes. The bytes on the wire
/// are those of Akka's own transport, which terminates the actor system when a TLS handshake fails.
/// </summary>
internal sealed class StoreTransport : Transport
{
    private readonly TaskCompletionSource<IAssociationEventListener> _listener =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<TransportLink, bool> _links = [];
    private readonly Strand _strand = new();
    private readonly TlsSetup? _tls;
    private readonly ILoggingAdapter _log;
    private Action _stopListening = static () => { };
    private Address? _local;
    private volatile bool _hasEnded;

    /// <summary>Called by Akka, with the settings of <c>akka.remote.dot-netty.tcp</c>.</summary>
    public StoreTransport(ActorSystem system, Config config)
    {
        (System, Config, _log) = (system, config, Logging.GetLogger(system, "RecoverKV"));
        _tls = system.Settings.Setup.Get<TlsSetup>().GetOrElse(null!);
        if (_tls is null && config.GetBoolean("enable-ssl"))
            throw new ConfigurationException("For TLS, use RecoverKvStore.RemoteSetup in place of RemoteConfig.");
        SchemeIdentifier = _tls is null ? "tcp" : "ssl.tcp";
        MaximumPayloadBytes = config.GetByteSize("maximum-frame-size") ?? 0;
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        // Nodes reply over the application's connections. They only need an address that no other client has.
        var (host, port) = (Config.GetString("hostname", ""), Config.GetInt("port"));
        if (host == "" && port == 0)
            return (_local = new Address(SchemeIdentifier, System.Name, $"client-{Guid.NewGuid():N}", 1), _listener);

        if (host == "") host = "127.0.0.1";
        var addresses = await NameResolver.System.ResolveAsync(Hosts.Bare(host)).ConfigureAwait(false);
        var server = new TcpListener(addresses.MinBy(address => address.AddressFamily)!, port);
        server.Start();
        _stopListening = server.Dispose;
        _local = new Address(
            SchemeIdentifier, System.Name, Config.GetString("public-hostname") is { Length: > 0 } name ? name : host,
            Config.GetInt("public-port") is > 0 and var known ? known : ((IPEndPoint)server.LocalEndpoint).Port);
        _ = AcceptAllAsync(server);
        return (_local, _listener);
    }

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        using var limit = new CancellationTokenSource(Config.GetTimeSpan("connection-timeout"));
        try
        {
            var host = Hosts.Bare(remoteAddress.Host!);
            var addresses = await NameResolver.System.ResolveAsync(host, limit.Token).ConfigureAwait(false);
            var socket = await TcpConnector
                .ConnectAsync(addresses, remoteAddress.Port!.Value, static _ => { }, limit.Token).ConfigureAwait(false);
            return await OpenAsync(socket, remoteAddress, host, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            throw Report(remoteAddress, e is OperationCanceledException ? "timed out" : e.Message, isRejection: false);
        }
    }

    public override Task<bool> Shutdown()
    {
        _hasEnded = true;
        _stopListening();
        foreach (var link in _links.Keys) link.End();
        return Task.FromResult(true);
    }

    /// <summary>Publishes why a connection has failed, and returns the exception for Akka.</summary>
    internal InvalidAssociationException Report(Address peer, string reason, bool isRejection)
    {
        var message = $"No connection with {peer.Host}:{peer.Port}: {reason.TrimEnd('.')}.";
        if (isRejection) _log.Error("{0}", message);
        System.EventStream.Publish(new ConnectionFailed(peer, message, isRejection));
        return new InvalidAssociationException(message);
    }

    internal void Forget(TransportLink link) => _links.TryRemove(link, out _);

    // The host is null on the side that accepts.
    private async Task<TransportLink> OpenAsync(Socket socket, Address peer, string? host, CancellationToken limit)
    {
        try
        {
            socket.NoDelay = true;
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            if (_tls?.Load() is { } own)
            {
                var handshake = host is null ? own.AcceptAsync(stream, limit) : own.ConnectAsync(stream, host, limit);
                var secured = await handshake.ConfigureAwait(false);
                using var shown = secured.Certificate;
                if ((secured.Objection ?? (host is null ? null : Credentials.WhyNotHost(shown!, host))) is { } why)
                    throw Report(peer, $"it is not trusted: {why}", isRejection: true);
                stream = secured.Stream;
            }

            var frames = new FrameLink(socket, stream, _strand, new FrameReader((int)MaximumPayloadBytes));
            var link = new TransportLink(frames, _local!, peer, this);
            _links[link] = true;
            if (_hasEnded) link.End();
            return link;
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is BadCredentialsException bad) throw Report(peer, $"{bad.Path}: {bad.Message}", isRejection: true);
            throw;
        }
    }

    private async Task AcceptAllAsync(TcpListener server)
    {
        var listener = await _listener.Task.ConfigureAwait(false);
        while (!_hasEnded)
        {
            var accepted = server.AcceptSocketAsync();
            await ((Task)accepted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            // The process may be out of file descriptors for a while.
            if (accepted.IsCompletedSuccessfully) _ = WelcomeAsync(await accepted.ConfigureAwait(false), listener);
            else await Task.Delay(100).ConfigureAwait(false);
        }
    }

    private async Task WelcomeAsync(Socket socket, IAssociationEventListener listener)
    {
        using var limit = new CancellationTokenSource(Config.GetTimeSpan("connection-timeout"));
        try
        {
            var from = (IPEndPoint)socket.RemoteEndPoint!;
            var peer = new Address(SchemeIdentifier, System.Name, Hosts.Normalize($"{from.Address}", true), from.Port);
            var link = await OpenAsync(socket, peer, null, limit.Token).ConfigureAwait(false);
            listener.Notify(new InboundAssociation(link));
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException or AkkaException)
        {
            _log.Debug("An incoming connection has failed: {0}", e.Message);
        }
    }
}
