using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Hosting;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Server.Testing;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.ActorApi;

/// <summary>The cluster actor in an application that has Akka.Hosting and an Akka cluster of its own.</summary>
public sealed class RemoteHostingSpec : MultiNodeSpec
{
    private const string OwnCluster = """
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        """;

    [Fact]
    public async Task It_learns_of_the_other_nodes_and_is_in_the_health_check()
    {
        var cluster = StopAfterwards(await RecoverKvTestCluster.StartAsync(3));
        using var host = await new HostBuilder().ConfigureServices(services => services.AddAkka("app", akka => akka
                .AddHocon(Defaults.WithFallback(OwnCluster), HoconAddMode.Append)
                .WithRemoteRecoverKv([cluster.ActorPaths[0]], deadline: TestCluster.Timeout)
                .WithRecoverKvHealthCheck()).AddHealthChecks().Services.AddLogging())
            .StartAsync();
        var store = host.Services.GetRequiredService<IRequiredActor<RecoverKvStore>>().ActorRef;
        var health = host.Services.GetRequiredService<HealthCheckService>();
        async Task<HealthReportEntry> CheckAsync() => (await health.CheckHealthAsync()).Entries["recoverkv-akka"];

        // The application's own frames are far smaller than this value.
        await store.Ask<Written>(new Put("k", new byte[1 << 20]));
        var own = host.Services.GetRequiredService<ActorSystem>().Settings.Config;
        Assert.Equal(128_000, own.GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size"));
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync(async () => (await node.Server.ActorApi!.SystemAsync()).Connections.Count > 0);

        await cluster.Nodes[0].KillAsync();
        Assert.Equal(1 << 20, (await store.Ask<ValueRead>(new Get("k"))).Value!.Bytes.Length);
        await Poll.UntilAsync(async () => (await CheckAsync()).Status == HealthStatus.Healthy);

        await Task.WhenAll(cluster.Nodes.Select(node => node.KillAsync()));
        await Poll.UntilAsync(async () => (await CheckAsync()).Status == HealthStatus.Unhealthy);
        Assert.Contains("The cluster actor recoverkv has not been working", (await CheckAsync()).Description);
        await host.StopAsync();
    }
}
