using System.Net.Sockets;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>Makes connections to nodes as a client. Stateless.</summary>
internal static class Dialer
{
    private const string NotANode = "the server does not speak RecoverKV's native protocol; check the port";

    /// <summary>A connection that the node has accepted, after the login if there is one. A node without a replica of
    /// the key space names others, which go to <c>redirected</c>. The connection itself never leads to one of those,
    /// because the client takes it for a connection to <c>node</c>.</summary>
    /// <exception cref="IOException">The node refused, with its words; or it could not be reached, as
    /// <see cref="SocketException"/> and <see cref="OperationCanceledException"/> tell too.</exception>
    internal static async Task<FrameLink> ConnectAsync(
        ContactPoint node, EventLoop loop, TlsOptions? tls, bool isFront = false, ILogin? login = null,
        string space = "", Action<ContactPoint[]>? redirected = null, CancellationToken cancellation = default)
    {
        var handshake = new HandshakeRequest(Role.Client, IsFront: isFront, Space: space);
        await loop.YieldAsync().ConfigureAwait(false);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var timer = loop.CancelAfter(limit, TimeSpan.FromMilliseconds(Timing.Connect));
        var tcp = await PolledConnector.ConnectAsync(node, loop, limit.Token).ConfigureAwait(false);
        try
        {
            var stream = await SecureAsync(tcp, node, tls, limit.Token).ConfigureAwait(false);
            var incoming = new FrameReader(HandshakeRequest.MaxLength);
            var nonce = await HandshakeAsync(stream, incoming, handshake, redirected, limit.Token)
                .ConfigureAwait(false);
            // The largest that any node may have: answers go up to the node's own frame.
            incoming.MaxLength = ClientLimits.FrameBytesMost;
            // A node of a release without users sends no nonce.
            if (login is not null && !nonce.IsEmpty)
                await login.LogInAsync(node, nonce, request => AskAsync(stream, incoming, request, loop, cancellation))
                    .ConfigureAwait(false);
            var strand = new Strand(work => loop.Post(work.Execute));
            return new FrameLink(tcp.Socket, stream, strand, incoming) { RunFlush = flush => Flush(flush, loop) };
        }
        catch
        {
            await tcp.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    // A caller's thread sends at once, which saves waking the loop. The loop first collects the frames of its turn.
    private static void Flush(IThreadPoolWorkItem flush, EventLoop loop)
    {
        if (EventLoop.Current == loop) loop.Post(flush.Execute);
        else flush.Execute();
    }

    private static async Task<LoginReply> AskAsync(
        Stream stream, FrameReader incoming, LoginRequest request, EventLoop loop, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var timer = loop.CancelAfter(limit, TimeSpan.FromMilliseconds(Timing.Login));
        byte[] frame = [.. ClientCodec.Head(request), .. ClientCodec.Encode(request).Memory.Span];
        try
        {
            await Handshake.SendAsync(stream, frame, limit.Token).ConfigureAwait(false);
            var reply = await Handshake.ReceiveAsync(stream, incoming, limit.Token).ConfigureAwait(false)
                ?? throw new IOException("the node closed the connection during the login");
            return ClientCodec.Decode(reply) as LoginReply ?? throw new IOException(NotANode);
        }
        catch (FormatException e)
        {
            throw new IOException(NotANode, e);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException("the login timed out", e);
        }
    }

    /// <summary>Returns the node's nonce.</summary>
    private static async Task<ReadOnlyMemory<byte>> HandshakeAsync(
        Stream stream, FrameReader incoming, HandshakeRequest request, Action<ContactPoint[]>? redirected,
        CancellationToken limit)
    {
        await Handshake.SendAsync(stream, request.Encode(), limit).ConfigureAwait(false);
        byte[] response;
        try
        {
            response = await Handshake.ReceiveAsync(stream, incoming, limit).ConfigureAwait(false)
                ?? throw new IOException(
                    "the server closed the connection during the handshake; check that this is a node's native port");
        }
        catch (InvalidDataException e)
        {
            throw new IOException(NotANode, e);
        }

        var decoded = HandshakeResponse.Decode(response);
        var failure = decoded switch
        {
            { Version: HandshakeRequest.Version } => decoded.Space == request.Space
                ? null
                : "the node runs a release without key spaces; upgrade all nodes first",
            // Other protocols' bytes can decode as a refusal by accident, but a node always gives a reason in words.
            { Refusal: var reason } when reason.Any(char.IsAsciiLetter) => $"the node refused the connection: {reason}",
            _ => NotANode,
        };
        if (decoded is { Redirect.Length: > 0 }) redirected?.Invoke(ContactPoint.ParseRedirect(decoded.Redirect));
        return failure is null ? decoded!.Nonce : throw new IOException(failure);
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
            throw new IOException(
                $"{e.Message.TrimEnd('.')}; check that this is the native port of a node with recoverkv.tls.mode = on",
                e);
        }

        using var shown = secured.Certificate;
        var objection = secured.Objection ?? Credentials.WhyNotHost(shown!, host);
        if (objection is null) return secured.Stream;
        await secured.Stream.DisposeAsync().ConfigureAwait(false);
        throw new IOException($"{node} is not trusted: {objection}");
    }
}
