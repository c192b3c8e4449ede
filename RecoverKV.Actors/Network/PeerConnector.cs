using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>A connection on which both nodes have authenticated.</summary>
internal sealed record PeerConnection(Socket Socket, Stream Stream, FrameReader Incoming);

/// <summary>Opens connections to other nodes and authenticates both sides. Thread-safe.</summary>
/// <remarks>A failure is a <see cref="SocketException"/>, an <see cref="OperationCanceledException"/>, an
/// <see cref="InvalidDataException"/> or an <see cref="IOException"/>; see <see cref="IsFailure"/>.</remarks>
/// <param name="context">The node's settings and credentials.</param>
/// <param name="timeout">The time for a connection and its handshake; see <see cref="ConnectDelays"/>.</param>
/// <param name="reserve">Prepares a socket before it connects.</param>
internal sealed class PeerConnector(ListenerContext context, TimeSpan timeout, Action<Socket> reserve)
{
    private delegate Task Greeting(Stream stream, FrameReader incoming, Secured? secured, CancellationToken limit);

    /// <summary>The time for an attempt of a transport. Akka's own handshake has the same setting and cannot extend it,
    /// so its default there is the limit.</summary>
    public static TimeSpan TimeoutOf(Config transport) =>
        transport.GetTimeSpan("connection-timeout") is var set && set != ConnectDelays.Limit
            ? set
            : TimeSpan.FromSeconds(2);

    /// <summary>Whether the exception is one with which an attempt to connect may end.</summary>
    public static bool IsFailure(Exception e) =>
        e is SocketException or OperationCanceledException or IOException or InvalidDataException;

    /// <summary>Whether the peer responded, but one side rejected the other.</summary>
    public static bool IsRejection(Exception e) =>
        e is IOException { InnerException: null } and not TooFewDescriptorsException;

    /// <summary>The options of every connection of a node.</summary>
    public static void Prepare(Socket socket)
    {
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
    }

    /// <summary>Connects to a node, and leaves the handshake and its time limit to the caller.</summary>
    public static Task<PeerConnection> OpenBareAsync(ListenerContext context, Member to, CancellationToken limit) =>
        new PeerConnector(context, default, static _ => { }).OpenAsync(
            new ContactPoint(to.Host, to.Port), $"{to}", null,
            (_, _, tls, _) => tls is not null && NodeCredentials.Objection(tls, to.Node.Name) is { } objection
                ? throw new IOException(objection)
                : Task.CompletedTask,
            limit);

    /// <summary>Connects to the replica of a known node.</summary>
    /// <param name="to">The peer.</param>
    /// <param name="main">For a side lane, the ends of its main connection. The peer finds that connection by its
    /// source address and port, so the lane must go to the same one of the peer's addresses.</param>
    public Task<PeerConnection> ConnectAsync(Member to, (IPEndPoint Local, IPEndPoint Remote)? main = null) =>
        OpenAsync(new ContactPoint(to.Host, to.Port), $"{to}", main?.Remote.Address, (stream, incoming, tls, limit) =>
            NodeHandshake.ConnectAsync(
                stream, incoming, context, to, main is null ? Role.Node : Role.Lane, main?.Local.Port ?? 0,
                tls is null ? null : NodeCredentials.Objection(tls, to.Node.Name), limit));

    /// <summary>Finds out which node is at an address, which need not be the address that the node announces.</summary>
    public async Task<NodeIdentity> ProbeAsync(ContactPoint at)
    {
        var identifying = IdentifyAsync(at, Role.Probe);
        await NodeThreads.ContinueOnPoolAfter(identifying);
        var (connection, identity) = await identifying.ConfigureAwait(false);
        await connection.Stream.DisposeAsync().ConfigureAwait(false);
        connection.Incoming.Dispose();
        return identity;
    }

    /// <summary>The same; null if no node responds.</summary>
    public async Task<NodeIdentity?> TryProbeAsync(ContactPoint at)
    {
        try
        {
            return await ProbeAsync(at).ConfigureAwait(false);
        }
        catch (Exception e) when (IsFailure(e))
        {
            return null;
        }
    }

    /// <summary>Connects to whichever node is at an address. Except for a probe, that must be the node's own address.
    /// </summary>
    public async Task<(PeerConnection Connection, NodeIdentity Identity)> IdentifyAsync(ContactPoint at, Role role)
    {
        NodeIdentity? identity = null;
        var connection = await OpenAsync(at, $"{at}", null, async (stream, incoming, tls, limit) =>
            identity = await NodeHandshake.IdentifyAsync(
                stream, incoming, context, $"{at}", role,
                node => role != Role.Probe && !node.IsAt(at.Host, at.Port) ? $"the connection reached {node}"
                    : tls is null ? null
                    : NodeCredentials.Objection(tls, node.Node.Name),
                limit).ConfigureAwait(false)).ConfigureAwait(false);
        return (connection, identity!);
    }

    private Task<PeerConnection> OpenAsync(ContactPoint at, string peer, IPAddress? resolved, Greeting greet) =>
        context.Delays.RunAsync(
            at, timeout, limit => NodeThreads.StartAsync(() => OpenAsync(at, peer, resolved, greet, limit)));

    private async Task<PeerConnection> OpenAsync(
        ContactPoint at, string peer, IPAddress? resolved, Greeting greet, CancellationToken limit)
    {
        var addresses = resolved is not null
            ? [resolved]
            : await context.Resolver.ResolveAsync(at.Host, NodeThreads.Loop, limit).ConfigureAwait(false);
        var (socket, stream) = await NodeSockets.ConnectAsync(addresses, at.Port, reserve, limit).ConfigureAwait(false);
        try
        {
            Prepare(socket);
            var secured = await SecureAsync(stream, at.Host, peer, limit).ConfigureAwait(false);
            using var shown = secured?.Certificate;
            stream = secured?.Stream ?? stream;
            var incoming = new FrameReader(HandshakeRequest.MaxLength);
            await greet(stream, incoming, secured, limit).ConfigureAwait(false);
            return new PeerConnection(socket, stream, incoming);
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<Secured?> SecureAsync(Stream stream, string host, string peer, CancellationToken limit)
    {
        if (context.Tls is not { } tls) return null;
        try
        {
            return await tls.Current.ConnectAsync(stream, Hosts.Bare(host), limit).ConfigureAwait(false);
        }
        catch (IOException e) when (e.InnerException is null)
        {
            throw new IOException($"{peer}: {e.Message}; check that recoverkv.tls.mode is on at that node");
        }
    }
}
