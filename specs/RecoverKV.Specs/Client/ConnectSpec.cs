using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Network;

namespace RecoverKV.Specs.Client;

public sealed class ConnectSpec
{
    private static readonly RecoverKvClientOptions Short = new() { ConnectTimeout = TimeSpan.FromSeconds(1) };

    [Theory]
    [InlineData("")]
    [InlineData("localhost")]
    [InlineData(":4053")]
    [InlineData("localhost:")]
    [InlineData("localhost:0")]
    [InlineData("localhost:65536")]
    [InlineData("localhost:-1")]
    [InlineData("localhost:x")]
    [InlineData("a b:4053")]
    [InlineData("a/b:4053")]
    public async Task A_bad_contact_point_is_named(string point)
    {
        var e = await Assert.ThrowsAsync<ArgumentException>(
            () => RecoverKvClient.ConnectAsync(["127.0.0.1:4053", point]));

        Assert.Contains($"'{point}' is not a valid contact point", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_contact_point_and_bad_options_are_refused()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => RecoverKvClient.ConnectAsync([]));
        await Assert.ThrowsAsync<ArgumentException>(() =>
            RecoverKvClient.ConnectAsync(["127.0.0.1:4053"], new RecoverKvClientOptions { Deadline = TimeSpan.Zero }));
    }

    [Fact]
    public async Task Contact_points_that_do_not_answer_are_named()
    {
        var e = await Assert.ThrowsAsync<NotDoneException>(() =>
            RecoverKvClient.ConnectAsync(["127.0.0.1:1", "127.0.0.1:2"], Short));

        Assert.Equal("No node answered at 127.0.0.1:1, 127.0.0.1:2 within 1 s: Connection refused.", e.Message);
    }

    [Fact]
    public async Task A_contact_point_without_an_address_is_named()
    {
        var e = await Assert.ThrowsAsync<NotDoneException>(() =>
            RecoverKvClient.ConnectAsync(["no-such-host.invalid:1"], Short));

        Assert.Contains("no-such-host.invalid:1", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_node_that_answers_is_enough_and_its_host_may_be_written_otherwise()
    {
        await using var cluster = new FakeCluster();
        await using var client = await RecoverKvClient.ConnectAsync(
            ["127.0.0.1:1", "no-such-host.invalid:1", $"localhost:{cluster.Nodes[0].Port}"]);

        Assert.True((await client.PutAsync("k", "v")).Applied);
    }

    [Fact]
    public async Task A_node_given_under_two_names_serves_under_its_own()
    {
        await using var cluster = new FakeCluster();
        var port = cluster.Nodes[0].Port;
        await using var client = await RecoverKvClient.ConnectAsync([$"localhost:{port}", $"127.0.0.1:{port}"]);

        for (var i = 0; i < 10; i++) Assert.True((await client.PutAsync("k", "v")).Applied);
        Assert.InRange(cluster.Nodes[0].Connections, 1, 2);
    }

    [Theory]
    [InlineData("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")]
    [InlineData("SSH-2.0-server\r\n")]
    [InlineData("\u0015\u0003\u0003\0\u0002\u0002\u0046")] // A TLS alert.
    [InlineData("\u0003\0\0\0abc")] // A frame that is not Protobuf.
    [InlineData("\0\0\0\0")] // An empty frame.
    [InlineData("\u0004\0\0\0\u0012\u0002\u0001\u0007")] // A refusal that consists of control characters.
    public async Task A_server_of_another_protocol_is_reported_without_its_bytes(string response) => Assert.Equal(
        "the server does not speak RecoverKV's native protocol; check the port.",
        await ReasonAsync(Encoding.Latin1.GetBytes(response), Short));

    [Fact]
    public async Task A_server_that_closes_the_connection_is_reported() => Assert.Equal(
        "the server closed the connection during the handshake; check that this is a node's native port.",
        await ReasonAsync([], Short));

    [Fact]
    public async Task The_reason_of_a_refusal_is_passed_on()
    {
        var refusal = new HandshakeResponse(0, "too many connections").Encode();

        var reason = await ReasonAsync([(byte)refusal.Length, 0, 0, 0, .. refusal], Short);

        Assert.Equal("the node refused the connection: too many connections.", reason);
    }

    [Theory]
    [InlineData("")]
    [InlineData("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")]
    public async Task A_server_without_tls_is_reported_to_a_client_with_tls(string response)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var ca = new CertificateRequest("CN=ca", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var folder = new TemporaryFolder();
        var file = Path.Combine(folder.Path, "ca.pem");
        await File.WriteAllTextAsync(file, ca.ExportCertificatePem());

        var reason = await ReasonAsync(
            Encoding.Latin1.GetBytes(response), Short with { Tls = new() { Authority = file } });

        Assert.Matches(
            @"^the TLS handshake failed: [ -~]+; check that this is the native port of a node with "
            + @"recoverkv\.tls\.mode = on\.$",
            reason);
    }

    [Fact]
    public async Task The_search_can_be_cancelled()
    {
        using var cancel = new CancellationTokenSource();
        var search = RecoverKvClient.ConnectAsync(["127.0.0.1:1"], cancellationToken: cancel.Token);
        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => search);
    }

    /// <summary>Why a client cannot connect to a server that answers each connection with these bytes and closes
    /// it.</summary>
    private static async Task<string> ReasonAsync(byte[] response, RecoverKvClientOptions options)
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        using var stop = new CancellationTokenSource();
        var serving = ServeAsync();
        var point = $"127.0.0.1:{((IPEndPoint)server.LocalEndpoint).Port}";

        var e = await Assert.ThrowsAsync<NotDoneException>(() => RecoverKvClient.ConnectAsync([point], options));

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => serving);
        var prefix = $"No node answered at {point} within 1 s: ";
        Assert.StartsWith(prefix, e.Message, StringComparison.Ordinal);
        return e.Message[prefix.Length..];

        async Task ServeAsync()
        {
            while (true)
            {
                using var socket = await server.AcceptSocketAsync(stop.Token);
                await socket.ReceiveAsync(new byte[16 * 1024], stop.Token);
                await socket.SendAsync(response, stop.Token);
            }
        }
    }
}
