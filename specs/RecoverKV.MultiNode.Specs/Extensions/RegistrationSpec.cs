using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RecoverKV.Client;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>AddRecoverKv in a generic host: options, keyed clients, the log and the health check.</summary>
public sealed class RegistrationSpec
{
    private readonly RecordedLog _log = new();

    [Fact]
    public async Task An_application_starts_without_the_cluster_and_follows_it_through_its_outages()
    {
        await using var cluster = TestCluster.Of(["n1"], "");
        var node = cluster.Nodes[0];
        var second = TimeSpan.FromSeconds(1);
        using var host = await StartAsync(services => services
            .AddRecoverKv(node.Endpoint, o => (o.Deadline, o.ConnectTimeout) = (TestCluster.Timeout, second))
            .AddKeyedRecoverKv("impatient", node.Endpoint, o => o.Deadline = TimeSpan.FromMilliseconds(50))
            .AddHealthChecks().AddRecoverKv(timeout: TimeSpan.FromMilliseconds(300)));
        var client = host.Services.GetRequiredService<IRecoverKvClient>();
        await using var watch = client.WatchAsync(KeyRange.All, new() { FromRevision = 1 }).GetAsyncEnumerator();
        var (change, put) = (watch.MoveNextAsync().AsTask(), client.PutAsync("k", "early"));

        var impatient = host.Services.GetRequiredKeyedService<IRecoverKvClient>("impatient");
        var failure = await Assert.ThrowsAsync<NotDoneException>(() => impatient.GetAsync("k"));
        Assert.Contains(node.Endpoint, failure.Message);
        await _log.ExpectAsync("Warning ConnectFailed", node.Endpoint);
        Assert.Contains(node.Endpoint, (await HealthAsync(host, HealthStatus.Unhealthy)).Description);

        await cluster.StartAsync(node);
        Assert.True((await put).Applied && await change);
        Assert.Equal("early", watch.Current.Text);
        await HealthAsync(host, HealthStatus.Healthy);
        await _log.ExpectAsync("Information Connected");

        await node.CrashAsync();
        await _log.ExpectAsync("Warning ConnectionLost", $"n1 at {node.Endpoint}");
        await HealthAsync(host, HealthStatus.Unhealthy);
        await cluster.StartAsync(node);
        await _log.ExpectAsync("Information ConnectionRestored", "n1");

        // The node returns as a new cluster, which a client from ConnectAsync would refuse for good.
        await node.CrashAsync();
        Directory.Delete(node.Data, recursive: true);
        await cluster.StartAsync(node);
        await HealthAsync(host, HealthStatus.Healthy);
        await _log.ExpectAsync("Warning ClusterReplaced");
        Assert.False((await client.GetAsync("k")).Exists);
    }

    [Fact]
    public async Task Options_with_tls_come_from_the_configuration_for_each_client()
    {
        await using var cluster = await TestCluster.StartAsync(1, tls: true);
        var tls = cluster.Tls!.Client;
        using var host = await StartAsync(
            services => services.AddRecoverKv().AddKeyedRecoverKv("plain").AddHealthChecks()
                .AddRecoverKv("plain", failureStatus: HealthStatus.Degraded),
            $"Endpoints={cluster.Endpoints[0]}", "Deadline=00:01:00", $"Tls:Authority={tls.Authority}",
            $"Tls:Certificate={tls.Certificate}", $"Tls:Key={tls.Key}", $"plain:Endpoints:0={cluster.Endpoints[0]}",
            "plain:Deadline=00:00:00.2");

        var client = host.Services.GetRequiredService<IRecoverKvClient>();
        await using (var held = await client.LockAsync("lock"))
            Assert.True((await client.Transaction().If(held.IsOwner).CommitAsync()).Succeeded);

        Assert.Same(client, host.Services.GetRequiredService<IRecoverKvClient>());
        Assert.Equal(60, host.Services.GetRequiredService<IOptions<RecoverKvOptions>>().Value.Deadline.TotalSeconds);
        var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Degraded, report.Entries["recoverkv-plain"].Status);
    }

    [Theory]
    [InlineData("Endpoints= ", "Invalid options for the RecoverKV client: Endpoints is not set")]
    [InlineData("Endpoints=http://127.0.0.1:1", "Endpoints: 'http://127.0.0.1:1' is not a valid contact point")]
    [InlineData("Deadline=1", "RecoverKV:Deadline is \"1\"; expected a duration as hh:mm:ss")]
    [InlineData("ConnectTimeout=00:00:00", "ConnectTimeout is 00:00:00; it must be greater than zero")]
    [InlineData("Tls:Certificate=app.pem", "Tls.Authority is not set")]
    [InlineData("Tls:Authority=absent.pem", "Tls.Authority is \"absent.pem\"")]
    [InlineData("Tls:Ca=ca.pem", "RecoverKV:Tls:Ca is not a setting; expected Authority, Certificate, Key")]
    [InlineData("Tls=true", "RecoverKV:Tls is not a setting")]
    public async Task An_invalid_option_stops_the_start_and_is_named(string setting, string message)
    {
        var failure = await Assert.ThrowsAnyAsync<Exception>(
            () => StartAsync(services => services.AddRecoverKv(), "Endpoints=127.0.0.1:1", setting));
        Assert.Contains(message, failure.Message);
    }

    [Fact]
    public void A_cache_without_its_client_names_the_missing_call()
    {
        using var services = new ServiceCollection().AddRecoverKvCache(o => o.ClientName = "x").BuildServiceProvider();
        var failure = Assert.Throws<InvalidOperationException>(services.GetService<IDistributedCache>);
        Assert.Contains("AddKeyedRecoverKv(\"x\")", failure.Message);
    }

    [Fact]
    public async Task Disposing_the_container_ends_the_calls_that_wait_for_a_connection()
    {
        await using var cluster = TestCluster.Of(["n1"], "");
        var services = new ServiceCollection().AddRecoverKv(cluster.Endpoints[0]).BuildServiceProvider();
        var client = services.GetRequiredService<IRecoverKvClient>();
        var waiting = client.PutAsync("k", "v");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => client.GetAsync("k", new CancellationToken(true)));

        services.Dispose();

        Assert.Contains("closed", (await Assert.ThrowsAsync<NotDoneException>(() => waiting)).Message);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => client.GetAsync("k"));
    }

    private static async Task<HealthReportEntry> HealthAsync(IHost host, HealthStatus expected)
    {
        var checks = host.Services.GetRequiredService<HealthCheckService>();
        HealthReportEntry entry = default;
        await Poll.UntilAsync(
            async () => (entry = (await checks.CheckHealthAsync()).Entries["recoverkv"]).Status == expected,
            what: $"the client is {expected}");
        return entry;
    }

    private Task<IHost> StartAsync(Action<IServiceCollection> register, params string[] settings) => new HostBuilder()
        .ConfigureAppConfiguration(c => c.AddCommandLine([.. settings.Select(s => $"RecoverKV:{s}")]))
        .ConfigureServices(services => register(services.AddSingleton<ILoggerFactory>(_log)))
        .StartAsync();
}
