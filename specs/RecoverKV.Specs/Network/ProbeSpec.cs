using System.Net;
using System.Net.Sockets;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Network;

namespace RecoverKV.Specs.Network;

/// <summary>The handshake with whichever node is at an address.</summary>
public sealed class ProbeSpec : IDisposable
{
    private readonly Neighbours _nodes = new("a", "b", "c");
    private readonly TcpListener _listener;

    public ProbeSpec() => (_listener = new TcpListener(IPAddress.Loopback, _nodes["b"].Port)).Start();

    public void Dispose() => _listener.Dispose();

    /// <summary>Node a connects to the address of b.</summary>
    private async Task<NodeIdentity> ConnectAsync(Role role, ListenerContext? from = null)
    {
        var connector = new PeerConnector(from ?? _nodes.ListenerContext("a"), BarePeer.Limit, static _ => { });
        var address = new ContactPoint("127.0.0.1", _nodes["b"].Port);
        var (connection, identity) = await connector.IdentifyAsync(address, role);
        await connection.Stream.DisposeAsync();
        return identity;
    }

    private async Task<string?> AnswerAsync(ListenerContext context)
    {
        var (peer, request) = await BarePeer.AcceptAsync(_listener);
        using (peer) return await NodeHandshake.AcceptAsync(peer.Stream, peer.Incoming, context, request, default);
    }

    [Fact]
    public async Task A_probe_learns_the_name_and_the_announced_address()
    {
        var probe = ConnectAsync(Role.Probe);
        Assert.Null(await AnswerAsync(_nodes.ListenerContext("c")));
        Assert.Equal(new NodeIdentity(_nodes["c"]), await probe);
    }

    [Fact]
    public async Task The_pool_connects_only_to_the_node_whose_address_it_is()
    {
        var connecting = ConnectAsync(Role.Pool);
        Assert.Contains("it rejected this node", await AnswerAsync(_nodes.ListenerContext("c")));
        Assert.Contains("reached c@", (await Assert.ThrowsAsync<IOException>(() => connecting)).Message);
    }

    [Fact]
    public async Task The_proof_covers_the_identity()
    {
        var probe = ConnectAsync(Role.Probe);
        var (peer, request) = await BarePeer.AcceptAsync(_listener);
        using var _ = peer;
        var nonce = new byte[16];
        var proof = _nodes.ListenerContext("c").Proof(true, request, nonce, new NodeIdentity(_nodes["c"]).Encode());
        var other = new NodeIdentity(_nodes["b"]).Encode();
        await peer.SendAsync(
            new HandshakeResponse(HandshakeRequest.Version, "", nonce, proof, other, Release: OutdatedPeers.OwnRelease)
                .Encode());

        Assert.Contains("secret does not match", (await Assert.ThrowsAsync<IOException>(() => probe)).Message);
        Assert.True((await peer.WelcomeAsync())!.Proof.IsEmpty);
    }

    [Fact]
    public async Task An_older_release_sees_a_client_that_leaves_without_a_word()
    {
        var probe = ConnectAsync(Role.Probe);
        using var peer = new BarePeer(await _listener.AcceptTcpClientAsync());
        var knock = RecoverKV.V1.Knock.Parser.ParseFrom(await peer.NextAsync());
        Assert.Equal(((int)Role.Client, (int)Role.Probe), (knock.Role, knock.NewerRole));
        await peer.SendAsync(new HandshakeResponse(HandshakeRequest.Version).Encode());

        Assert.Contains("to 0.7.0 first", (await Assert.ThrowsAsync<IOException>(() => probe)).Message);
        Assert.Null(await peer.NextAsync());
    }

    [Fact]
    public async Task A_single_node_on_loopback_shares_the_local_secret()
    {
        var probe = ConnectAsync(Role.Probe, _nodes.ListenerContext("a", secret: ""));
        Assert.Null(await AnswerAsync(new Neighbours("single").ListenerContext("single", secret: "")));
        Assert.Equal("single", (await probe).Member.Node.Name);
    }
}
