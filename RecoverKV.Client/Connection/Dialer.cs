using System.Net.Sockets;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;

namespace RecoverKV.Client.Connection;

/// <summary>Makes connections to nodes as a client. Stateless.</summary>
internal static class Dialer
{
    // What waits in the system's buffers delays what is written later.
    private const int Buffer = 256 * 1024;

    private const string NotANode = "the server is not a RecoverKV node";

    /// <summary>A connection that the node has welcomed.</summary>
    /// <exception cref="IOException">The node refused, with its words; or it could not be reached, as
    /// <see cref="SocketException"/> and <see cref="OperationCanceledException"/> tell too.</exception>
    internal static async Task<FrameLink> ConnectAsync(ContactPoint node, Strand strand, TlsOptions? tls)
    {
        using var limit = new CancellationTokenSource(Timing.Connect);
        var addresses = await NameResolver.System.ResolveAsync(node.Host, limit.Token).ConfigureAwait(false);
        var socket = await TcpConnector.ConnectAsync(addresses, node.Port, Configure, limit.Token)
            .ConfigureAwait(false);
        try
        {
            var stream = await SecureAsync(new NetworkStream(socket), node, tls, limit.Token).ConfigureAwait(false);
            var incoming = new FrameReader(Knock.Longest);
            await HandshakeAsync(stream, incoming, limit.Token).ConfigureAwait(false);
            // The largest that any node may have: answers go up to the node's own frame.
            incoming.Longest = ClientLimits.FrameBytesMost;
            return new FrameLink(socket, stream, strand, incoming);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static void Configure(Socket socket)
    {
        (socket.SendBufferSize, socket.ReceiveBufferSize, socket.NoDelay) = (Buffer, Buffer, true);
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
    }

    private static async Task HandshakeAsync(Stream stream, FrameReader incoming, CancellationToken limit)
    {
        await Greeting.SendAsync(stream, new Knock(Role.Client).Encode(), limit).ConfigureAwait(false);
        byte[] response;
        try
        {
            response = await Greeting.ReceiveAsync(stream, incoming, limit).ConfigureAwait(false)
                ?? throw new IOException("the server closed the connection during the handshake");
        }
        catch (InvalidDataException e)
        {
            throw new IOException(NotANode, e);
        }

        var failure = Welcome.Decode(response) switch
        {
            { Version: Knock.Version } => null,
            { Refusal: Welcome.OlderRelease } => Welcome.OlderRelease,
            // Other protocols' bytes can decode as a refusal by accident, but a node always gives a reason in words.
            { Refusal: var reason } when reason.Any(char.IsAsciiLetter) => $"the node refused the connection: {reason}",
            _ => NotANode,
        };
        if (failure is not null) throw new IOException(failure);
    }

    private static async Task<Stream> SecureAsync(
        Stream stream, ContactPoint node, TlsOptions? tls, CancellationToken limit)
    {
        if (tls is null) return stream;
        var host = Hosts.Bare(node.Host);
        Secured secured;
        try
        {
            secured = await Credentials.Load(tls.Authority, tls.Certificate, tls.Key)
                .ConnectAsync(stream, host, limit)
                .ConfigureAwait(false);
        }
        catch (BadCredentialsException e)
        {
            throw new IOException($"{e.Path}: {e.Message}", e);
        }
        catch (IOException e)
        {
            throw new IOException($"{e.Message.TrimEnd('.')}; check that the node has recoverkv.tls.mode = on", e);
        }

        using var shown = secured.Certificate;
        var objection = secured.Objection ?? Credentials.WhyNotHost(shown!, host);
        if (objection is null) return secured.Stream;
        await secured.Stream.DisposeAsync().ConfigureAwait(false);
        throw new IOException($"{node} is not trusted: {objection}");
    }
}
