using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Host;
using RecoverKV.Server.Original;
using RecoverKV.Specs.Storage;

namespace RecoverKV.Specs.Network;

/// <summary>Nodes whose members are named by hosts that have several addresses, or none.</summary>
public sealed class HostNamesSpec : IAsyncLifetime
{
    private static readonly IPAddress[] Both = [IPAddress.IPv6Loopback, IPAddress.Loopback];
    private static readonly NameResolver TwoAddresses = new(_ => Task.FromResult(Both));
    private readonly RunningNodes _nodes = new();
    private readonly int[] _ports = [Ports.Next(), Ports.Next()];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    public async Task A_cluster_forms_although_nobody_listens_at_the_first_address_of_its_names()
    {
        foreach (var node in new[] { "a", "b" })
            await _nodes.StartAsync(Settings(node, "recoverkv.bind.host=127.0.0.1"), TwoAddresses);

        await using var client = await RunningNodes.ConnectAsync(_ports);
        await RunningNodes.UntilAsync(client, n => n.Mode == NodeMode.Alive);
    }

    [Fact]
    public async Task A_node_and_its_gRPC_endpoint_listen_on_every_address_of_their_name()
    {
        await _nodes.StartAsync(Settings("a"), TwoAddresses);
        await using var endpoint = await GrpcEndpoint.StartAsync(new GrpcOptions
        {
            Host = "a.invalid",
            Resolver = new NameResolver(_ => Task.FromResult<IPAddress[]>([.. Both, .. Both])),
            Port = _ports[1],
            PortSetting = "",
            Contact = [$"127.0.0.1:{_ports[0]}"],
            Servers = new ServerNames([]),
            LongestWrite = 1024,
            Notice = _ => { },
        });

        foreach (var (address, port) in Both.SelectMany(a => _ports.Select(p => (a, p))))
        {
            using var connection = new TcpClient();
            await connection.ConnectAsync(address, port);
            Assert.True(connection.Connected);
        }
    }

    [Fact]
    public async Task A_node_whose_own_name_does_not_resolve_does_not_start_and_says_why()
    {
        var failure = await Assert.ThrowsAsync<NodeFailedException>(
            () => _nodes.StartAsync(Settings("a"), new NameResolver(_ => Task.FromResult<IPAddress[]>([]))));
        Assert.Equal(
            $"a cannot listen on a.invalid:{_ports[0]}: cannot resolve a.invalid (it has no address)", failure.Message);
    }

    [Fact]
    public async Task A_peer_whose_name_does_not_resolve_is_named_in_the_log_and_the_status()
    {
        var subscribed = new TaskCompletionSource<IPAddress[]>();
        var node = await _nodes.StartAsync(
            Settings("a", "recoverkv.bind.host=127.0.0.1", "recoverkv.log-level=WARNING"),
            new NameResolver(_ => subscribed.Task));
        var log = Channel.CreateUnbounded<string>();
        node.System.EventStream.Subscribe(node.System.ActorOf(Props.Create(() => new LogReader(log))), typeof(Warning));
        subscribed.SetResult([]);

        var cause = $"reach b@b.invalid:{_ports[1]}: cannot resolve b.invalid (";
        using var limit = new CancellationTokenSource(BarePeer.Limit);
        var line = "";
        while (!line.StartsWith("Cannot reach", StringComparison.Ordinal))
            line = await log.Reader.ReadAsync(limit.Token);
        Assert.StartsWith($"Cannot {cause}", line, StringComparison.Ordinal);
        await using var client = await RunningNodes.ConnectAsync(_ports[..1]);
        await RunningNodes.UntilAsync(
            client, n => n.Node == "b" || n.Reason!.Contains($"cannot {cause}", StringComparison.Ordinal));
    }

    private NodeSettings Settings(string node, params string[] more) => NodeConfig.Of(
        $$"""
        recoverkv {
          node = {{node}}
          members = ["a@a.invalid:{{_ports[0]}}", "b@b.invalid:{{_ports[1]}}"]
          secret = "{{Neighbours.Secret}}"
          tls.mode = off
          log-level = OFF
        }
        """,
        [$"recoverkv.data={_nodes.Folder.File(node)}", .. more]);

    private sealed class LogReader : ReceiveActor
    {
        public LogReader(Channel<string> lines) => Receive<Warning>(w => { lines.Writer.TryWrite($"{w.Message}"); });
    }
}
