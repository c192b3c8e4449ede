using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Client.Extensions;
using RecoverKV.MultiNode.Specs.Extensions;
using RecoverKV.Server.Testing;
using Xunit.Abstractions;

namespace RecoverKV.MultiNode.Specs.Recipes;

/// <summary>The recipes in a host, against real nodes.</summary>
public sealed class HostedRecipesSpec(ITestOutputHelper output)
{
    private readonly RecordedLog _log = new();

    [Fact]
    public async Task A_host_with_many_recipes_and_clients_starts_and_stops_while_the_cluster_is_down()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        await cluster.Nodes[0].KillAsync();
        using var host = await StartAsync(services =>
        {
            foreach (var name in "abcdefgh".Select(char.ToString))
            {
                services.AddKeyedRecoverKv(name, cluster.Endpoints)
                    .AddRecoverKvLeader<Job>(name, clientName: name)
                    .AddRecoverKvRegistration($"up/{name}", _ => name, clientName: name);
            }
        });
        await cluster.Nodes[0].StartAsync();
        await Poll.UntilAsync(() => _log.Count("Information Job") >= 8 && _log.Count("Information Registered") >= 8);
        Assert.Equal("h", (await cluster.Client.GetAsync("up/h")).Text);

        await cluster.Nodes[0].KillAsync();
        var clock = Stopwatch.StartNew();
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();

        output.WriteLine($"The shutdown took {clock.Elapsed}.");
        Assert.InRange(clock.Elapsed.TotalSeconds, 0, 10);
        Assert.Equal(_log.Count("Information Job"), _log.Count("Information Disposed"));
        Assert.False(_log.Has("Error"));
    }

    [Fact]
    public async Task A_deleted_key_space_is_logged_and_the_recipes_keep_running()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        await cluster.Client.CreateSpaceAsync("a", new() { QuotaBytes = 16 * 1024 * 1024 });
        var brief = TimeSpan.FromSeconds(1);
        using var host = await StartAsync(services => services
            .AddRecoverKv(cluster.Endpoints, options => (options.Space, options.Deadline) = ("a", brief))
            .AddRecoverKvLeader<Job>("e", new() { TimeToLive = brief })
            .AddRecoverKvRegistration("k", _ => "v", new() { TimeToLive = brief }));
        await _log.ExpectAsync("Information Job");

        await cluster.Client.DeleteSpaceAsync("a", "a");

        await _log.ExpectAsync("Warning RecipeInterrupted: The campaign e", SpaceName.Unknown);
        await _log.ExpectAsync("Warning RecipeInterrupted: The registration k", SpaceName.Unknown);
        await _log.ExpectAsync("Debug RecipeInterrupted");
    }

    [Fact]
    public async Task A_registered_object_is_JSON_that_a_view_reads()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        using var host = await StartAsync(services => services.AddRecoverKv(cluster.Endpoints)
            .AddRecoverKvRegistration("up/a", _ => KeyValuePair.Create("port", 80), new())
            .AddRecoverKvView<KeyValuePair<string, int>>("up/"));
        var view = host.Services.GetRequiredService<LiveView<KeyValuePair<string, int>>>();

        await Poll.UntilAsync(() => view.Snapshot?.Items.Count > 0);
        Assert.Equal(KeyValuePair.Create("port", 80), view.Snapshot!.Items["a"]);
    }

    [Fact]
    public async Task A_view_of_strings_reads_registered_strings_and_JSON_strings()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        await cluster.Client.PutJsonAsync("up/c", "say \"c\"");
        using var host = await StartAsync(services => services.AddRecoverKv(cluster.Endpoints)
            .AddRecoverKvRegistration("up/a", _ => "web1").AddRecoverKvRegistration<string>("up/b", _ => "null")
            .AddRecoverKvView<string>("up/"));
        var view = host.Services.GetRequiredService<LiveView<string>>();

        await Poll.UntilAsync(() => view.Snapshot?.Items.Count == 3);
        Assert.Equal(["web1", "null", "say \"c\""], view.Snapshot!.Items.Values);
        Assert.Equal("null", (await cluster.Client.GetAsync("up/b")).Text);
    }

    private Task<IHost> StartAsync(Action<IServiceCollection> configure) => new HostBuilder()
        .ConfigureServices(services => configure(services.AddSingleton<ILoggerFactory>(_log))).StartAsync();

    private sealed class Job(ILogger<Job> log) : ILeaderJob, IDisposable
    {
        public Task RunAsync(Leadership leadership, CancellationToken cancellationToken)
        {
            log.LogInformation(new EventId(0, "Job"), "Running.");
            return Task.Delay(Timeout.Infinite, cancellationToken);
        }

        public void Dispose() => log.LogInformation(new EventId(0, "Disposed"), "Disposed.");
    }
}
