using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Threading;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Wire;

namespace RecoverKV.Actors.Network;

/// <summary>Recognizes the nodes of 0.4.0 or earlier. The handshakes of 0.4.0 and 0.5.0 are equal, but their replies to
/// a node's login differ, so a peer that states no release is asked on a second connection.</summary>
internal static class OutdatedPeers
{
    /// <summary>What nodes since 0.4.0 put in the request's field for a key space.</summary>
    public const string ReleaseMark = "*";

    /// <summary>What this node states in a handshake: 8 for 0.8.</summary>
    public const int OwnRelease = 8;

    public const string Refusal = "a node of 0.4.0 or earlier cannot work with one of 0.6.0 or later; upgrade all "
        + "nodes release by release to 0.5.0 first, or stop all nodes and upgrade them together";

    // The field of a login's reply that only 0.3.0 and 0.4.0 set.
    private const int AcceptsForwarded = 4;

    /// <summary>Checks a peer that has connected to this node and proven its id.</summary>
    public static async Task<bool> IsSenderOutdatedAsync(ListenerContext context, HandshakeRequest request)
    {
        if (request.Space.Length == 0) return true;
        return request.Role != Role.Lane && context.Find(request.From) is { } peer
            && await AskBrieflyAsync(context, peer).ConfigureAwait(false);
    }

    /// <summary>For an address that may be silent. The peer is asked again when this node connects there.</summary>
    public static async Task<bool> AskBrieflyAsync(ListenerContext context, Member peer)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(1), NodeThreads.Time);
        return await IsOutdatedAsync(context, peer, limit.Token).ConfigureAwait(false);
    }

    /// <summary>False without a reply, so that a node of 0.5.0 with too many clients keeps its peers.</summary>
    public static async Task<bool> IsOutdatedAsync(ListenerContext context, Member peer, CancellationToken limit)
    {
        try
        {
            var (_, stream, incoming) = await PeerConnector.OpenBareAsync(context, peer, limit).ConfigureAwait(false);
            using (incoming)
            await using (stream.ConfigureAwait(false))
            {
                var frame = await AskAsync(new HandshakeRequest(Role.Client, IsFront: true).Encode())
                    .ConfigureAwait(false);
                if (HandshakeResponse.Decode(frame) is not { Version: > 0 } welcome) return false;
                var login = new Delegation(Principal.Node, ClusterSecret.ForDelegation(context.Settings))
                    .Request(peer.Endpoint, welcome.Nonce.Span);
                frame = await AskAsync([.. ClientCodec.Head(login), .. ClientCodec.Encode(login).ToArray()])
                    .ConfigureAwait(false);
                return frame is [2, (byte)'I', (byte)'R', .. var body] && new WireMessage(body).Bool(AcceptsForwarded);
            }

            async Task<byte[]> AskAsync(byte[] request)
            {
                await Handshake.SendAsync(stream, request, limit).ConfigureAwait(false);
                return await Handshake.ReceiveAsync(stream, incoming, limit).ConfigureAwait(false) ?? [];
            }
        }
        catch (Exception e) when (PeerConnector.IsFailure(e) || e is FormatException)
        {
            return false;
        }
    }
}
