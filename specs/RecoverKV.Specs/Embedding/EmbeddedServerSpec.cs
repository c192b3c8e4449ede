using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Server;
using RecoverKV.Server.Testing;
using RecoverKV.Specs.Network;

namespace RecoverKV.Specs.Embedding;

/// <summary>A node in an application, started directly and by the generic host.</summary>
public sealed class EmbeddedServerSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int _port = Ports.Next(2);
    private readonly Log _log = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_server_advertises_the_etcd_API_that_it_serves()
    {
        await using var server = await RecoverKvServer.StartAsync(Hocon(), _log);

        Assert.Equal($"http://127.0.0.1:{_port + 1}", Assert.Single(await AdvertisedAsync()));
        Assert.Equal(($"http://127.0.0.1:{_port + 1}", null), (server.EtcdUrl, server.HttpUrl));
    }

    [Fact]
    public async Task A_port_in_use_fails_the_start_or_if_it_is_optional_is_not_advertised()
    {
        using var taken = new TcpListener(IPAddress.Loopback, _port + 1);
        taken.Start();

        await Assert.ThrowsAsync<NodeFailedException>(() => RecoverKvServer.StartAsync(Hocon(), _log));
        await using var server = await RecoverKvServer.StartAsync(Hocon("etcd.port-in-use = warn"), _log);

        Assert.Null(server.EtcdUrl);
        Assert.Empty(await AdvertisedAsync());
    }

    [Fact]
    public async Task A_bare_node_warns_of_the_etcd_API_and_does_not_advertise_it()
    {
        await using var node =
            await RecoverKvNode.StartAsync(NodeSettings.FromText(Hocon()) with { LoggerFactory = _log });

        Assert.Empty(await AdvertisedAsync());
        await _log.UntilAsync("recoverkv.etcd.enabled has no effect");
    }

    [Fact]
    public async Task A_bare_node_and_a_server_with_key_spaces_each_say_once_what_a_setting_has_turned_off()
    {
        const string warning = "recoverkv.read-lease: it is off because lease is set";
        var hocon = Hocon("read-mode = lease, lease = 1s");
        await using (await RecoverKvNode.StartAsync(NodeSettings.FromText(hocon) with { LoggerFactory = _log }))
            await _log.UntilAsync(warning);
        await using (var server = await RecoverKvServer.StartAsync(hocon, _log))
        await using (var client = await RecoverKvClient.ConnectAsync(server.Endpoint))
            await client.CreateSpaceAsync("team", new() { QuotaBytes = 16 << 20 });

        Assert.Equal(2, (await _log.UntilAsync(warning)).AsSpan().Count(warning));
    }

    [Fact]
    public async Task A_node_that_is_set_to_join_another_cluster_does_not_serve_its_key_spaces()
    {
        const string secret = "secret = \"that of both clusters\"";
        await using var other = await RecoverKvTestCluster.StartAsync(1, $"recoverkv.{secret}");
        var team = new RecoverKvClientOptions { Space = "team", ConnectTimeout = TimeSpan.FromSeconds(5) };
        await using (var trial = await RecoverKvServer.StartAsync(Hocon(secret), _log))
        await using (var client = await RecoverKvClient.ConnectAsync(trial.Endpoint))
            await client.CreateSpaceAsync("team", new() { QuotaBytes = 16 << 20 });

        await Poll.UntilAsync(() => other.Nodes[0].Server.Store.Current!.Network.Identity().Cluster != Guid.Empty);
        var joining = Hocon($"{secret}, join = [\"{other.Endpoints}\"]");
        await using (var node = await RecoverKvServer.StartAsync(joining, _log))
            await Assert.ThrowsAnyAsync<RecoverKvException>(() => RecoverKvClient.ConnectAsync(node.Endpoint, team));

        await using var again = await RecoverKvServer.StartAsync(Hocon(secret), _log);
        await using var kept =
            await RecoverKvClient.ConnectAsync(again.Endpoint, team with { ConnectTimeout = Poll.Limit });
        Assert.True((await kept.PutAsync("key", "value")).Applied);
    }

    [Fact]
    public async Task A_hosted_node_runs_with_its_host_and_logs_through_it()
    {
        using var host = NewHost("log-level = INFO");

        await host.StartAsync();
        await AdvertisedAsync();
        await _log.UntilAsync("is the sequencer of");
        await host.StopAsync();

        // Its ports and its data directory are free.
        await using var next = await RecoverKvServer.StartAsync(Hocon(), _log);
        Assert.NotNull(next.EtcdUrl);
    }

    [Fact]
    public async Task A_hosted_node_that_fails_stops_the_application_with_its_failure()
    {
        using var host = NewHost("chaos = on");
        await host.StartAsync();
        var running = host.WaitForShutdownAsync();
        await AdvertisedAsync();
        await using var client = await RunningNodes.ConnectAsync([_port]);

        await client.StopNodeAsync("a", clean: false);

        await Assert.ThrowsAsync<NodeFailedException>(() => running.WaitAsync(Poll.Limit));
        await _log.UntilAsync("a was crashed by fault injection");
    }

    private IHost NewHost(string more)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<ILoggerFactory>(_log).AddRecoverKvServer(Hocon(more));
        return builder.Build();
    }

    private async Task<IReadOnlyList<string>> AdvertisedAsync()
    {
        await using var client = await RunningNodes.ConnectAsync([_port]);
        await client.PutAsync("key", "value");
        var status = await Poll.UntilAsync(() => client.GetStatusAsync(), all => all.Nodes[0].Figures is not null);
        return status.Nodes[0].Figures!.EtcdUrls;
    }

    private string Hocon(string more = "") => $$"""
        recoverkv {
          node = a
          members = ["a@127.0.0.1:{{_port}}"]
          data = "{{_folder.File("a").Replace('\\', '/')}}"
          durability = os
          etcd { enabled = on, port = {{_port + 1}} }
          {{more}}
        }
        """;

    private sealed class Log : ILoggerFactory, ILogger
    {
        private readonly ConcurrentQueue<string> _lines = [];

        public Task<string> UntilAsync(string text) => Poll.UntilAsync(
            () => Task.FromResult(string.Join('\n', _lines)), all => all.Contains(text, StringComparison.Ordinal));

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        void ILogger.Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => _lines.Enqueue(formatter(state, exception));

        public void Dispose() { }
    }
}
