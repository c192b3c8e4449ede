using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Network;
using RecoverKV.Host;
using RecoverKV.Server.ActorApi;
using RecoverKV.Server.Store;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.ActorApi;

/// <summary>Who may reach the actor API: its settings, and mutual TLS.</summary>
public sealed class EndpointSecuritySpec : IDisposable
{
    private static readonly Config Quiet = "akka { loglevel = OFF, stdout-loglevel = OFF }";
    private readonly TestCertificates _certificates = new("a");

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public void The_API_is_off_unless_configured_and_then_on_loopback()
    {
        Assert.False(Load("").ActorApi.Enabled);
        Assert.True(Load("actors.enabled = on").ActorApi is { Host: "127.0.0.1", Port: 14071, Tls: false });
    }

    [Theory]
    [InlineData("actors.host = 0.0.0.0", "recoverkv.actors.tls = off to accept unencrypted traffic")]
    [InlineData("actors.host = host.example, tls.mode = off", "which other machines can reach")]
    [InlineData("actors.tls = on", "TLS requires recoverkv.tls.mode = on")]
    [InlineData("actors.public-host = 0.0.0.0", "a host that clients can connect to")]
    [InlineData("actors.port = 70000", "recoverkv.actors.port")]
    public void Settings_that_are_unsafe_or_cannot_work_stop_the_start(string settings, string why) => Assert.Contains(
        why, Assert.Throws<InvalidSettingsException>(() => Load($"actors.enabled = on\n{settings}")).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Beyond_loopback_it_follows_the_node_s_TLS_or_an_explicit_opt_out()
    {
        const string everywhere = "actors { enabled = on, host = 0.0.0.0 }\n";
        Assert.True(Load(everywhere + _certificates.Settings("a")).ActorApi is { Tls: true, PublicHost: "127.0.0.1" });
        Assert.False(Load(everywhere + "actors.tls = off").ActorApi.Tls);
    }

    [Fact]
    public async Task Clients_use_the_public_address_and_a_port_in_use_is_named()
    {
        await using var node = await ServingNode.StartAsync("actors.public-host = localhost");
        Assert.Equal($"akka.tcp://recoverkv@localhost:{node.Endpoint.Port}/user/store", node.Endpoint.StorePath);
        using var system = ActorSystem.Create("app", Quiet.WithFallback(RecoverKvStore.RemoteConfig));
        Assert.IsType<Written>(
            await system.ActorSelection(node.Endpoint.StorePath).Ask(new Put("k", "v"), ServingNode.Limit));

        var second = Load($"actors {{ enabled = on, port = {node.Endpoint.Port} }}");
        var failure = await Assert.ThrowsAsync<NodeFailedException>(
            () => ActorEndpoint.StartAsync(new NodeStore(second), _ => { }));
        Assert.Contains($"127.0.0.1:{node.Endpoint.Port} is in use", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_TLS_only_a_client_with_a_valid_certificate_gets_an_answer()
    {
        // Optional for native clients, but never here.
        await using var node = await ServingNode.StartAsync(_certificates.Settings("a", clients: "optional"));
        Assert.StartsWith("akka.ssl.tcp://", node.Endpoint.StorePath, StringComparison.Ordinal);
        Assert.False(await IsAnsweredAsync(node, null));
        Assert.Contains("it presented no certificate", Assert.Single(node.Log), StringComparison.Ordinal);
        foreach (var invalid in new[] { "foreign", "expired", "early", "self-signed" })
            Assert.False(await IsAnsweredAsync(node, _certificates[invalid]), invalid);
        Assert.False(await IsAnsweredAsync(node, null, usesTls: false));
        Assert.True(await IsAnsweredAsync(node, _certificates["client"]));

        var tls = _certificates.Own.ClientOptions("client");
        using var system = ActorSystem.Create("app", RecoverKvStore.RemoteSetup(tls, Quiet));
        Assert.IsType<Written>(
            await system.ActorSelection(node.Endpoint.StorePath).Ask(new Put("k", "v"), ServingNode.Limit));
    }

    [Fact]
    public async Task A_client_checks_the_host_name_of_the_node_and_needs_a_certificate()
    {
        await using var node = await ServingNode.StartAsync(_certificates.Settings("a"));
        var own = _certificates.Own.ClientOptions("client");
        Assert.Throws<ArgumentException>(
            () => RecoverKvStore.RemoteSetup(new TlsOptions { Authority = own.Authority }));

        // This spelling of the loopback address is not in the node's certificate.
        using var system = ActorSystem.Create("app", Quiet);
        var store = system.ActorOf(
            RecoverKvStore.RemoteProps([node.Endpoint.StorePath.Replace("127.0.0.1", "[::ffff:127.0.0.1]")], own));
        Assert.Contains("is not valid for the host", (await store.Ask<NotApplied>(new Get("k"))).Message);
    }

    private static NodeSettings Load(string settings) => NodeSettings.Load(NodeSettings.Parse($$"""
        recoverkv {
          node = a
          members = ["a@127.0.0.1:4051"]
          data = unused
          {{settings}}
        }
        """));

    /// <summary>Sends Akka's handshake, and returns whether the endpoint accepts it.</summary>
    private static async Task<bool> IsAnsweredAsync(
        ServingNode node, X509Certificate2? certificate, bool usesTls = true)
    {
        using var limit = new CancellationTokenSource(ServingNode.Limit);
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, node.Endpoint.Port, limit.Token);
        await using Stream stream = usesTls ? new SslStream(socket.GetStream()) : socket.GetStream();
        try
        {
            if (stream is SslStream secure)
            {
                var options = new SslClientAuthenticationOptions
                {
                    TargetHost = "127.0.0.1",
                    RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null,
                    LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate!,
                };
                await secure.AuthenticateAsClientAsync(options, limit.Token);
            }

            var hello = AkkaFrames.Instruction(AkkaFrames.AssociateCommand, AkkaFrames.Handshake("127.0.0.1", 1));
            await Handshake.SendAsync(stream, hello, limit.Token);
            return await Handshake.ReceiveAsync(stream, new FrameReader(1024), limit.Token) is { } answer
                && !answer.AsSpan().StartsWith(AkkaFrames.Instruction(AkkaFrames.DisassociateCommand));
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return false;
        }
    }
}
