using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Network;

/// <summary>The role of the side that opens a connection.</summary>
internal enum Role
{
    /// <summary>A client: its frames are client messages, and nothing else.</summary>
    Client = 1,

    /// <summary>A node of the cluster: its frames are those of Akka.Remote.</summary>
    Node = 2,

    /// <summary>A node that opens the <see cref="PriorityConnection"/> of an existing connection.</summary>
    Lane = 3,

    /// <summary>A node that requests its peer's identity. The connection ends after the handshake.</summary>
    Probe = 4,

    /// <summary>A node of the pool: its frames are those of Akka.Remote, for the pool's actor system.</summary>
    Pool = 5,

    /// <summary>A node of the pool: its frames are the messages of key spaces, and calls about them.</summary>
    Spaces = 6,

    /// <summary>A node that forwards the HTTP/2 calls of a key space of which it has no replica.</summary>
    Tunnel = 7,
}

/// <summary>
/// The first frame of every connection, sent by the side that connects (message <c>Knock</c> of recoverkv.proto). It
/// fixes the connection's role before anything else is read.
/// </summary>
/// <param name="Role">The purpose of the connection.</param>
/// <param name="Oldest">The oldest protocol version that the sender supports.</param>
/// <param name="Newest">The newest such version.</param>
/// <param name="From">Between nodes: the sender's id.</param>
/// <param name="To">Between nodes: the id of the intended receiver.</param>
/// <param name="Nonce">Between nodes: random bytes that the receiver's proof must cover.</param>
/// <param name="Port">For a <see cref="PriorityConnection"/>: the source port of its main connection.</param>
/// <param name="IsFront">Whether the client is a front of a node, which has counted the requests already.</param>
/// <param name="Space">The key space of a client; empty for the default space.</param>
internal sealed record HandshakeRequest(
    Role Role, int Oldest = HandshakeRequest.Version, int Newest = HandshakeRequest.Version, string From = "",
    string To = "", ReadOnlyMemory<byte> Nonce = default, int Port = 0, bool IsFront = false, string Space = "")
{
    /// <summary>The protocol version of this build.</summary>
    internal const int Version = 3;

    /// <summary>The maximum length of a handshake frame, in bytes.</summary>
    internal const int MaxLength = 1024;

    private const string Protocol = "recoverkv";

    /// <summary>Whether the sender knows only an address, and learns from the response which node is there.</summary>
    internal bool AsksIdentity => Role >= Role.Probe;

    internal byte[] Encode()
    {
        var writer = new WireWriter();
        writer.String(1, Protocol);
        // 0.7.0 reads the later roles only from field 10.
        writer.Int(2, (int)(AsksIdentity ? Role.Client : Role));
        writer.Int(3, Oldest);
        writer.Int(4, Newest);
        writer.String(5, From);
        writer.String(6, To);
        writer.Bytes(7, Nonce.Span);
        writer.Int(8, Port);
        writer.Bool(9, IsFront);
        if (AsksIdentity) writer.Int(10, (int)Role);
        writer.String(11, Space);
        var frame = writer.ToArray();
        // The low byte of the length is sent first, and a node takes 0x16 for the start of TLS. Field 15 is padding.
        return (byte)frame.Length == 0x16 ? [.. frame, 15 << 3, 0] : frame;
    }

    /// <summary>Returns null if the frame is not a valid handshake request.</summary>
    internal static HandshakeRequest? Decode(byte[] frame)
    {
        try
        {
            var m = new WireMessage(frame);
            var (role, newerRole) = ((Role)m.Int32(2), m.Int(10));
            if (m.String(1) != Protocol || role is < Role.Client or > Role.Lane) return null;
            if (role == Role.Client && newerRole is >= (int)Role.Probe and <= (int)Role.Tunnel) role = (Role)newerRole;
            var request = new HandshakeRequest(
                role, Oldest: m.Int32(3), Newest: m.Int32(4), From: m.String(5), To: m.String(6), Nonce: m.Bytes(7),
                Port: m.Int32(8), IsFront: m.Bool(9), Space: m.String(11));
            return request is { Oldest: >= 0, Newest: >= 0, Port: >= 0 and < 65536 } ? request : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}

/// <summary>The response to a <see cref="HandshakeRequest"/> (message <c>Welcome</c> of recoverkv.proto).</summary>
/// <param name="Version">The agreed protocol version, or 0 if the connection is refused.</param>
/// <param name="Refusal">The reason for a refusal.</param>
/// <param name="Nonce">Random bytes that the other side's proof must cover. A node that sends them to a client
/// supports logins.</param>
/// <param name="Proof">Between nodes: proof that the sender knows the cluster's secret.</param>
/// <param name="Identity">The sender's identity, if the request asks for it. The proof covers it.</param>
/// <param name="Space">The key space of the request. An older node ignores that, and would serve the default
/// space.</param>
/// <param name="Redirect">From a node without that space: the addresses of nodes with it, separated by commas.</param>
/// <param name="Release">Beside a proof: the sender's release, or 0 before 0.6.0.</param>
internal sealed record HandshakeResponse(
    int Version, string Refusal = "", ReadOnlyMemory<byte> Nonce = default, ReadOnlyMemory<byte> Proof = default,
    ReadOnlyMemory<byte> Identity = default, string Space = "", string Redirect = "", int Release = 0)
{
    internal byte[] Encode()
    {
        var writer = new WireWriter();
        writer.Int(1, Version);
        // Truncate the reason, because the length of a handshake frame is limited.
        writer.String(2, Printable.Excerpt(Refusal, 300, mask: "?"));
        writer.Bytes(3, Nonce.Span);
        writer.Bytes(4, Proof.Span);
        writer.Bytes(5, Identity.Span);
        writer.String(6, Space);
        writer.String(7, Redirect);
        writer.Int(8, Release);
        return writer.ToArray();
    }

    /// <summary>Returns null if the frame is not a valid handshake response.</summary>
    internal static HandshakeResponse? Decode(byte[] frame)
    {
        try
        {
            var m = new WireMessage(frame);
            var response = new HandshakeResponse(
                Version: m.Int32(1), Refusal: Printable.Excerpt(m.String(2), 300, mask: "?"), Nonce: m.Bytes(3),
                Proof: m.Bytes(4), Identity: m.Bytes(5), Space: m.String(6), Redirect: m.String(7),
                Release: m.Int32(8));
            return response.Version >= 0 ? response : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}

/// <summary>Sends and receives single frames, before a connection becomes a <see cref="FrameLink"/>.</summary>
internal static class Handshake
{
    internal static async Task SendAsync(Stream stream, byte[] frame, CancellationToken cancellation)
    {
        var writer = new FrameWriter(frame.Length + Frame.Header);
        writer.TryAdd(frame);
        writer.TryTake(out var bytes);
        await stream.WriteAsync(bytes, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns the next frame, or null if the connection ends first.</summary>
    /// <exception cref="InvalidDataException">The frame's length is invalid, or exceeds the reader's
    /// limits.</exception>
    internal static async Task<byte[]?> ReceiveAsync(
        Stream stream, FrameReader incoming, CancellationToken cancellation)
    {
        byte[] frame;
        while (!incoming.TryRead(out frame))
        {
            if (await stream.ReadAsync(incoming.GetMemory(), cancellation)
                .ConfigureAwait(false) is not (> 0 and var bytes))
                return null;
            incoming.Received(bytes);
        }

        return frame;
    }
}
