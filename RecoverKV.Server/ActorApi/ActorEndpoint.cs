using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using RecoverKV.Actors;
using RecoverKV.Actors.Accounting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Akka.Remote;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.ActorApi;

/// <summary>
/// The port of a node's remote actor API. It accepts connections, checks their certificates and their Akka handshake,
/// and passes them to an actor system in which no replica lives. Thread-safe.
/// </summary>
/// <remarks>
/// The actor system starts with the first client, so an unused endpoint costs a node neither start-up time nor memory.
/// If the system ever terminates, the next client starts a new one.
/// </remarks>
internal sealed class ActorEndpoint : IAsyncDisposable
{
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    private readonly NodeStore _node;
    private readonly List<Socket> _listeners;
    private readonly Address _address;
    private readonly NodeCredentials? _credentials;
    private readonly RateLimitedLog _warnings;
    private readonly FrontErrors _errors;
    private readonly FileDescriptorBudget _descriptors = FileDescriptorBudget.OfProcess;
    private readonly PendingHandshakes _handshakes;
    private readonly ByteBudget _partialFrames;
    private readonly Lock _gate = new();
    private Task<EndpointSystem>? _system;
    private volatile bool _isDisposed;

    private ActorEndpoint(NodeStore node, List<Socket> listeners, NodeCredentials? credentials, Action<LoggedEvent> log)
    {
        (_node, _listeners, _credentials) = (node, listeners, credentials);
        var settings = node.Settings;
        var api = settings.ActorApi;
        Port = ((IPEndPoint)listeners[0].LocalEndPoint!).Port;
        _address = new Address(
            api.Tls ? "ssl.tcp" : "tcp", EndpointSystem.Name, api.PublicHost,
            api.PublicPort > 0 ? api.PublicPort : Port);
        StorePath = StorePathOf(api.Tls, api.PublicHost, _address.Port!.Value);
        (_warnings, _errors) = (new RateLimitedLog(log), new FrontErrors(log));
        _handshakes = new PendingHandshakes(_descriptors.Silent, HandshakeTimeout);
        _partialFrames = settings.Memory.NewBudget(Use.NativeRequests);
        foreach (var listener in listeners)
            _ = NodeSockets.AcceptAllAsync(
                listener.AcceptAsync, socket => _errors.Observe("a handshake", ServeAsync(socket)), _warnings,
                cause => node.Fail(NodeSockets.PortLost("the actor API", cause)));
    }

    /// <summary>The port that the endpoint listens on.</summary>
    public int Port { get; }

    /// <summary>The path of the store actor, as clients select it.</summary>
    public string StorePath { get; }

    /// <summary>Returns the path of the store actor at this address.</summary>
    public static string StorePathOf(bool tls, string host, int port) => string.Create(
        CultureInfo.InvariantCulture,
        $"akka.{(tls ? "ssl.tcp" : "tcp")}://{EndpointSystem.Name}@{host}:{port}/user/{EndpointSystem.StoreName}");

    /// <summary>Starts to listen. The node need not be running yet.</summary>
    /// <param name="node">The node.</param>
    /// <param name="log">Receives warnings, at most one in ten seconds.</param>
    /// <exception cref="NodeFailedException">The endpoint cannot listen on its address.</exception>
    public static async Task<ActorEndpoint> StartAsync(NodeStore node, Action<LoggedEvent> log)
    {
        var api = node.Settings.ActorApi;
        var credentials = api.Tls ? node.Credentials : null;
        try
        {
            var addresses = await ListenAddresses.OfAsync(api.Host, NameResolver.System, log);
            var listeners = ListenAddresses.Bind(addresses, api.Port, backlog: int.MaxValue);
            return new ActorEndpoint(node, listeners, credentials, log);
        }
        catch (SocketException e)
        {
            var place = string.Create(CultureInfo.InvariantCulture, $"{api.Host}:{api.Port}");
            throw new NodeFailedException(e.SocketErrorCode == SocketError.AddressAlreadyInUse
                ? $"{place} is in use: stop the process that listens on it, or choose another port for the actor API "
                    + "with recoverkv.actors.port"
                : $"the actor API cannot listen on {place}: {e.Message}");
        }
    }

    /// <summary>Returns the running actor system, and starts one if there is none.</summary>
    public Task<EndpointSystem> SystemAsync()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_system is null or { IsFaulted: true } or { IsCompletedSuccessfully: true, Result.HasEnded: true })
                _system = Task.Run(() => EndpointSystem.StartAsync(_node, _address, _warnings, _errors));
            return _system;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Task<EndpointSystem>? last;
        lock (_gate) (_isDisposed, last) = (true, _system);
        _listeners.ForEach(listener => listener.Dispose());
        _handshakes.Close();
        if (last is null) return;
        await ((Task)last).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (last.IsCompletedSuccessfully) await (await last).StopAsync();
    }

    private async Task ServeAsync(Socket socket)
    {
        // The replica needs file descriptors for its journal and its peers.
        if (!_descriptors.MayKeep(socket, isPeer: false))
        {
            socket.Dispose();
            WarnOfTooManyConnections();
            return;
        }

        var client = await _handshakes.ListenAsync(
            socket, timeout => ShakeHandsAsync(socket, timeout), WarnOfTooManyConnections);
        if (client is null) return;
        try
        {
            if (await (await SystemAsync()).Connections.TryAddAsync(client)) return;
        }
        catch (Exception e)
        {
            if (!_isDisposed) _errors.Report($"the connection from {client.From}", e);
        }

        await client.Stream.DisposeAsync();
    }

    private void WarnOfTooManyConnections() => _warnings.Add(
        LogEvents.TooManyConnections,
        $"Too many connections; closing some. This process is limited to {_descriptors.Limit} open files (ulimit -n).");

    /// <summary>Returns the connection once it has proven to be an Akka.Remote client, or null to refuse it.</summary>
    private async Task<AcceptedClient?> ShakeHandsAsync(Socket socket, CancellationToken timeout)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        socket.NoDelay = true;
        var from = (IPEndPoint)socket.RemoteEndPoint!;
        Stream stream = new NetworkStream(socket, ownsSocket: true);
        var incoming = new FrameReader(RemoteFrames.MaxHandshakeLength, _partialFrames);
        AcceptedClient? client = null;
        try
        {
            string? objection = null;
            var user = Principal.Anonymous;
            if (_credentials is not null && await IsPlainClientAsync(socket, timeout))
            {
                objection = "it does not use TLS";
            }
            else if (_credentials is not null)
            {
                var secured = await _credentials.Current.AcceptAsync(stream, timeout);
                using var certificate = secured.Certificate;
                (stream, objection, user) = (secured.Stream, secured.Objection, Principal.Of(certificate));
            }

            if (objection is not null) Reject(objection);
            incoming.Received(await stream.ReadAsync(incoming.GetMemory(), timeout));
            if (IsOtherClient(incoming.Unread))
            {
                if (objection is null) Reject("it is a client of another port");
                await TellOtherClientAsync(stream, incoming.Unread.ToArray(), timeout);
                return null;
            }

            if (objection is not null)
            {
                await Handshake.SendAsync(stream, TransportLink.RefusalOf(objection), timeout);
                return null;
            }

            if (await Handshake.ReceiveAsync(stream, incoming, timeout) is not { } handshake) return null;
            var origin = RemoteFrames.OriginOf(handshake);
            return client = new AcceptedClient(socket, stream, incoming, from, handshake, origin) { User = user };
        }
        catch (Exception e) when (e is InvalidDataException or FormatException or IOException { InnerException: null })
        {
            Reject(e.Message);
            return null;
        }
        finally
        {
            if (client is null) await stream.DisposeAsync();
        }

        void Reject(string reason) => _warnings.Add(
            LogEvents.ConnectionRejected,
            $"Rejected {from}: {reason.TrimEnd('.')}. This port expects Akka.Remote "
            + (_credentials is null ? "without TLS." : "with mutual TLS."));
    }

    /// <summary>Whether a client has connected without TLS, whose first record begins with 0x16 and 3.</summary>
    private static async Task<bool> IsPlainClientAsync(Socket socket, CancellationToken timeout)
    {
        var first = new byte[2];
        return await socket.ReceiveAsync(first, SocketFlags.Peek, timeout) == 2 && first is not [0x16, 3];
    }

    private static bool IsOtherClient(ReadOnlySpan<byte> first) =>
        WrongPort.IsNative(first) || WrongPort.IsHttp1(first) || WrongPort.IsHttp2(first);

    private Task TellOtherClientAsync(Stream stream, byte[] first, CancellationToken timeout)
    {
        const string port = "the actor port";
        return WrongPort.IsNative(first)
            ? WrongPort.TellNativeAsync(stream, port, _node.Settings.Self.Endpoint, timeout)
            : WrongPort.TellHttpAsync(stream, stream, first, WrongPort.MessageForHttp(port, _node.Settings), timeout);
    }
}

/// <summary>A connection that has passed the TLS check and sent Akka's handshake.</summary>
/// <param name="Socket">The connection.</param>
/// <param name="Stream">Its bytes, decrypted.</param>
/// <param name="Incoming">What has arrived after the handshake.</param>
/// <param name="From">Where it comes from.</param>
/// <param name="Handshake">The first frame. It is the same for every connection of one actor system.</param>
/// <param name="Origin">The address that the client's actor system claims, as <c>system@host:port</c>.</param>
internal sealed record AcceptedClient(
    Socket Socket, Stream Stream, FrameReader Incoming, IPEndPoint From, byte[] Handshake, string Origin)
{
    /// <summary>The user of its certificate.</summary>
    public Principal User { get; init; } = Principal.Anonymous;
}
