using System.Net.Sockets;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Actors.Listener;

/// <summary>A connection that has completed its handshake.</summary>
/// <param name="Request">The verified handshake request.</param>
/// <param name="Stream">The stream for all further frames.</param>
/// <param name="Client">What is known about the other side if it is a client.</param>
/// <param name="Space">Takes a client that has named a key space.</param>
internal sealed record AcceptedConnection(
    HandshakeRequest Request, Stream Stream, ClientCredentials? Client = null, ClientListener? Space = null);

/// <summary>
/// Runs the handshake of an incoming connection: reads its role and checks that the other side may take it.
/// Thread-safe.
/// </summary>
/// <param name="context">The node's settings and credentials.</param>
/// <param name="descriptors">The file descriptor budget of the process.</param>
/// <param name="clients">Takes the connections of clients.</param>
/// <param name="outsiderLog">Logs refused connections of unknown origin.</param>
/// <param name="peerLog">Logs refused connections of members.</param>
internal sealed class ConnectionAcceptor(
    ListenerContext context, FileDescriptorBudget descriptors, ClientListener clients, RateLimitedLog outsiderLog,
    RateLimitedLog peerLog)
{
    // The cost of the loop grows with its sockets, so a flood of connections stays off it.
    private const int MaxHandshakesOnLoop = 8;

    private readonly EventLoop _peers = new();
    private int _handshakes;

    /// <summary>Keeps the thread of the loop until the result is disposed. It would end whenever no read is pending.
    /// </summary>
    internal IDisposable? KeepLoop() =>
        NodeThreads.Loop is null ? _peers.After(TimeSpan.MaxValue, static () => { }) : null;

    /// <summary>What the other side says first, once it has proven it; null if it is refused.</summary>
    internal async Task<AcceptedConnection?> HandshakeAsync(
        Socket socket, FrameReader incoming, CancellationToken limit)
    {
        try
        {
            var stream = Interlocked.Increment(ref _handshakes) <= MaxHandshakesOnLoop && NodeThreads.Loop is null
                ? new AcceptedStream(socket, _peers)
                : NodeSockets.StreamOf(socket);
            var accepted = await HandshakeAsync(socket, stream, incoming, limit).ConfigureAwait(false);
            if (accepted is not null) (stream as AcceptedStream)?.Take(accepted.Request.Role);
            return accepted;
        }
        finally
        {
            Interlocked.Decrement(ref _handshakes);
        }
    }

    private async Task<AcceptedConnection?> HandshakeAsync(
        Socket socket, Stream stream, FrameReader incoming, CancellationToken limit)
    {
        Secured? secured = null;
        AcceptedConnection? accepted = null;
        try
        {
            if (await SpeaksTlsAsync(socket, stream, limit).ConfigureAwait(false))
            {
                if (stream is NetworkStream) await HandshakeQueue.WaitForPoolAsync(limit).ConfigureAwait(false);
                secured = await SecureAsync(socket, stream, limit).ConfigureAwait(false);
                if (secured is null) return null;
                stream = secured.Stream;
            }

            if (await ReceiveAsync(socket, stream, incoming, limit).ConfigureAwait(false) is not { } request)
                return null;
            var refusal = await DecideAsync(socket, stream, incoming, request, secured, limit).ConfigureAwait(false);
            if (refusal is null && request.Role == Role.Client)
            {
                var client = new ClientCredentials(socket.RemoteEndPoint, secured is not null, secured?.Certificate);
                var route = context.Spaces?.Route(request)
                    ?? new SpaceRoute(null, request.Space.Length == 0 ? "" : "this node serves only the default space");
                if (route.Clients?.Admits(request, descriptors.FreeAfter(socket)) == false)
                    route = new SpaceRoute(null, ConnectionShares.Refusal(request.Space));
                var response = route.Refusal.Length > 0
                    ? new HandshakeResponse(0, route.Refusal, Redirect: route.Redirect)
                    : new HandshakeResponse(
                        HandshakeRequest.Version, Nonce: client.Nonce, Space: request.Space, Redirect: route.Redirect);
                await Handshake.SendAsync(stream, response.Encode(), limit).ConfigureAwait(false);
                if (response.Version == 0) return null;
                return accepted = new AcceptedConnection(request, stream, client, route.Clients);
            }

            if (refusal is null) return accepted = new AcceptedConnection(request, stream);
            if (refusal.Length > 0) await RefuseAsync(socket, stream, request, refusal, limit).ConfigureAwait(false);
            return null;
        }
        catch (InvalidDataException)
        {
            var message = WrongPort.MessageForHttp("the native port", context.Settings);
            await WrongPort.TellHttpAsync(stream, stream, incoming.Unread.ToArray(), message, limit)
                .ConfigureAwait(false);
            return null;
        }
        finally
        {
            secured?.Certificate?.Dispose();
            if (accepted is null)
            {
                await stream.DisposeAsync().ConfigureAwait(false);
                incoming.Dispose();
            }
        }
    }

    /// <summary>Says that connections are closed as there are too many.</summary>
    internal void WarnAtLimit() => outsiderLog.Add(
        LogEvents.TooManyConnections,
        $"Too many connections; closing new ones. This process is limited to {descriptors.Limit} open files "
        + $"(ulimit -n), some of which are reserved for peers and data files, and to {descriptors.Silent} pending "
        + "handshakes");

    /// <summary>Whether TLS begins: none of our first frames has a length that begins as its records do.</summary>
    private static async Task<bool> SpeaksTlsAsync(Socket socket, Stream stream, CancellationToken limit)
    {
        const byte handshake = 0x16;
        var first = new byte[1];
        // An empty read waits for data without the thread pool.
        if (stream is not NetworkStream) _ = await stream.ReadAsync(Memory<byte>.Empty, limit).ConfigureAwait(false);
        var length = await socket.ReceiveAsync(first, SocketFlags.Peek, limit).ConfigureAwait(false);
        return length == 1 && first[0] == handshake;
    }

    private async Task<Secured?> SecureAsync(Socket socket, Stream stream, CancellationToken limit)
    {
        var why = "it uses TLS, but TLS is off on this node (recoverkv.tls.mode)";
        try
        {
            if (context.Tls is { } tls) return await tls.Current.AcceptAsync(stream, limit).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            why = e.Message;
        }

        outsiderLog.Add(LogEvents.ConnectionRejected, $"Closed the connection from {socket.RemoteEndPoint}: {why}");
        return null;
    }

    private async Task<HandshakeRequest?> ReceiveAsync(
        Socket socket, Stream stream, FrameReader incoming, CancellationToken limit)
    {
        if (await Handshake.ReceiveAsync(stream, incoming, limit).ConfigureAwait(false) is not { } frame) return null;
        var request = HandshakeRequest.Decode(frame);
        if (request is null)
            outsiderLog.Add(
                LogEvents.ConnectionRejected,
                $"Closed the connection from {socket.RemoteEndPoint}: it did not send a RecoverKV handshake");
        return request;
    }

    /// <summary>Why it is refused; null if it is not. An empty text: it has gone.</summary>
    private async Task<string?> DecideAsync(
        Socket socket, Stream stream, FrameReader incoming, HandshakeRequest request, Secured? secured,
        CancellationToken limit)
    {
        if (request.Oldest > HandshakeRequest.Version || request.Newest < HandshakeRequest.Version)
            return $"incompatible protocol versions: the connecting side supports {request.Oldest} to "
                + $"{request.Newest}, this node supports {HandshakeRequest.Version}";
        if (ObjectionTo(request, secured) is { } objection) return objection;
        if (!descriptors.MayKeep(socket, isPeer: request.Role != Role.Client)
            && (request.Role != Role.Client || !clients.TryEvict()))
        {
            WarnAtLimit();
            return "this node has too many connections";
        }

        if (request is { Role: Role.Client, IsFront: false, Space: "" } && clients.IsFull && !clients.TryEvict())
            return "this node has too many connections for its memory (recoverkv.memory-limit)";
        return request.Role == Role.Client
            ? null
            : await NodeHandshake.AcceptAsync(stream, incoming, context, request, limit).ConfigureAwait(false);
    }

    private string? ObjectionTo(HandshakeRequest request, Secured? secured) =>
        context.Tls is not { } tls ? null
        : secured is null ? "this node requires TLS (recoverkv.tls); on the command line, pass --cacert"
        : request.Role == Role.Client ? tls.ClientObjection(secured)
        : !Member.IsNodeId(request.From) ? "invalid peer handshake"
        : NodeCredentials.Objection(secured, request.From);

    private async Task RefuseAsync(
        Socket socket, Stream stream, HandshakeRequest request, string why, CancellationToken limit)
    {
        var isPeer = request.Role != Role.Client && context.Find(request.From) is not null;
        var who = isPeer ? $"'{request.From}'" : request.Role == Role.Client ? "a client" : "an unknown node";
        var line = $"Rejected {who} at {socket.RemoteEndPoint}: {why}";
        if (isPeer) context.Refused(line);
        if (isPeer) peerLog.Add(LogEvents.PeerRejected, line);
        else outsiderLog.Add(LogEvents.ConnectionRejected, line);
        await Handshake.SendAsync(stream, new HandshakeResponse(0, why).Encode(), limit).ConfigureAwait(false);
    }
}
