using System.Globalization;
using System.Security.Cryptography;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Network;

namespace RecoverKV.Actors.Network;

/// <summary>
/// The handshake between two nodes. Each proves that it knows the cluster's secret without revealing it. With TLS, each
/// proves its node id by its certificate, and no secret is needed. Both ids are then fixed for the connection. The
/// cluster id is checked later, by the protocol (R12), so that both sides can report a mismatch.
/// </summary>
internal static class NodeHandshake
{
    private const int NonceBytes = 16;
    private const string WrongSecret =
        "the cluster secret does not match; recoverkv.secret must be the same on all nodes";

    /// <summary>The side that has made the connection.</summary>
    /// <param name="stream">The stream of the connection.</param>
    /// <param name="incoming">The reader of incoming frames.</param>
    /// <param name="context">This node's network context.</param>
    /// <param name="to">The node that should answer.</param>
    /// <param name="role">What the connection is for.</param>
    /// <param name="port">For a lane, the port that identifies its owner.</param>
    /// <param name="objection">Why the peer's certificate is rejected; null if it is accepted.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="IOException">Refused, here or there.</exception>
    internal static async Task ConnectAsync(
        Stream stream, FrameReader incoming, ListenerContext context, Member to, Role role, int port, string? objection,
        CancellationToken cancellation)
    {
        var request = NewRequest(context, role) with { To = to.Node.Name, Port = port };
        await Handshake.SendAsync(stream, request.Encode(), cancellation).ConfigureAwait(false);
        var response = await ReceiveAsync(stream, incoming, $"{to}", cancellation).ConfigureAwait(false);
        await ProveAsync(stream, incoming, context, $"{to}", request, response, objection, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>The side that has made a connection to whichever node is at an address. The proof covers the identity
    /// that the node gives, so another node's response cannot be passed off as its own.</summary>
    /// <param name="stream">The stream of the connection.</param>
    /// <param name="incoming">The reader of incoming frames.</param>
    /// <param name="context">This node's network context.</param>
    /// <param name="address">The address, for messages.</param>
    /// <param name="role">A role that <see cref="HandshakeRequest.AsksIdentity"/>.</param>
    /// <param name="objectTo">Why the node that answers is rejected; null if it is accepted.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="IOException">Refused, here or there.</exception>
    internal static async Task<NodeIdentity> IdentifyAsync(
        Stream stream, FrameReader incoming, ListenerContext context, string address, Role role,
        Func<Member, string?> objectTo, CancellationToken cancellation)
    {
        var request = NewRequest(context, role);
        await Handshake.SendAsync(stream, request.Encode(), cancellation).ConfigureAwait(false);
        var response = await ReceiveAsync(stream, incoming, address, cancellation).ConfigureAwait(false);
        var identity = NodeIdentity.Decode(response.Identity)
            ?? throw new IOException($"rejected {address}: {OutdatedPeers.Refusal}");
        var objection = objectTo(identity.Member);
        await ProveAsync(stream, incoming, context, address, request, response, objection, cancellation)
            .ConfigureAwait(false);
        return identity;
    }

    private static HandshakeRequest NewRequest(ListenerContext context, Role role) => new(
        role, From: context.Self, Nonce: RandomNumberGenerator.GetBytes(NonceBytes), Space: OutdatedPeers.ReleaseMark);

    private static async Task ProveAsync(
        Stream stream, FrameReader incoming, ListenerContext context, string to, HandshakeRequest request,
        HandshakeResponse response, string? objection, CancellationToken cancellation)
    {
        var identity = request.AsksIdentity ? response.Identity : default;
        // The release comes first, because the oldest ones compute their proof differently.
        if (response.Release < OutdatedPeers.OldestRelease) objection ??= OutdatedPeers.Refusal;
        if (response.Nonce.Length != NonceBytes || !CryptographicOperations.FixedTimeEquals(
                response.Proof.Span, context.Proof(accepts: true, request, response.Nonce, identity)))
            objection ??= WrongSecret;
        if (objection is not null)
        {
            // The peer gets the reason for its log. It has not proven that it knows the secret, so it gets nothing
            // derived from it.
            await Handshake.SendAsync(stream, new HandshakeResponse(0, objection).Encode(), cancellation)
                .ConfigureAwait(false);
            throw new IOException($"rejected {to}: {objection}");
        }

        var proof = new HandshakeResponse(
            HandshakeRequest.Version, Proof: context.Proof(accepts: false, request, response.Nonce, identity),
            Release: OutdatedPeers.OwnRelease);
        await Handshake.SendAsync(stream, proof.Encode(), cancellation).ConfigureAwait(false);
        await ReceiveAsync(stream, incoming, to, cancellation).ConfigureAwait(false);
    }

    /// <summary>The side that was connected to.</summary>
    /// <returns>Why the other side is refused; null if it is not. An empty text: it has gone.</returns>
    internal static async Task<string?> AcceptAsync(
        Stream stream, FrameReader incoming, ListenerContext context, HandshakeRequest request,
        CancellationToken cancellation)
    {
        if (context.Secret.Length == 0 && context.Tls is null)
            return $"{context.Self} accepts no peers because recoverkv.secret is not set; restart it with the secret "
                + "that all nodes will share, or with TLS (recoverkv.tls)";
        if (request.Nonce.Length != NonceBytes || !Member.IsNodeId(request.From)) return "invalid peer handshake";
        // Who stands in another's place would pass the proof on, as that other's.
        if (!request.AsksIdentity && request.To != context.Self)
            return $"the connection was meant for another node but reached {context.Self}; check the addresses in "
                + (context.Peers.IsRecorded ? "`recoverkv member list`" : "recoverkv.members on both nodes");
        if (!request.AsksIdentity && context.Settings.Members.All(member => member.Node.Name != request.From))
            context.IsSoughtByStranger = true;
        var nonce = RandomNumberGenerator.GetBytes(NonceBytes);
        var identity = request.AsksIdentity ? context.Identity().Encode() : [];
        var response = new HandshakeResponse(
            HandshakeRequest.Version, Nonce: nonce, Proof: context.Proof(accepts: true, request, nonce, identity),
            Identity: identity, Release: OutdatedPeers.OwnRelease);
        await Handshake.SendAsync(stream, response.Encode(), cancellation).ConfigureAwait(false);
        if (await Handshake.ReceiveAsync(stream, incoming, cancellation).ConfigureAwait(false) is not { } frame)
            return "";
        var answer = HandshakeResponse.Decode(frame);
        if (answer is { Version: 0, Refusal.Length: > 0 }) return $"it rejected this node: {answer.Refusal}";
        if (answer is null
            || !CryptographicOperations.FixedTimeEquals(
                answer.Proof.Span, context.Proof(accepts: false, request, nonce, identity)))
        {
            return WrongSecret;
        }

        if (answer.Release < OutdatedPeers.OldestRelease) return OutdatedPeers.Refusal;
        await Handshake.SendAsync(stream, new HandshakeResponse(HandshakeRequest.Version).Encode(), cancellation)
            .ConfigureAwait(false);
        return null;
    }

    private static async Task<HandshakeResponse> ReceiveAsync(
        Stream stream, FrameReader incoming, string from, CancellationToken cancellation)
    {
        var frame = await Handshake.ReceiveAsync(stream, incoming, cancellation).ConfigureAwait(false)
            ?? throw new IOException($"{from} closed the connection during the handshake");
        var response = HandshakeResponse.Decode(frame)
            ?? throw new IOException($"{from} sent an invalid handshake response");
        return response.Version == HandshakeRequest.Version ? response : throw new IOException(string.Create(
            CultureInfo.InvariantCulture, $"{from} rejected this node: {response.Refusal}"));
    }
}
