using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Client;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.MultiNode.Specs.Integrations;
using RecoverKV.Server.Testing;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>The components that build their own client take the name of a key space.</summary>
public sealed class SpaceOptionSpec
{
    [Fact]
    public async Task The_registered_client_and_the_Akka_lease_use_the_named_space()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        var endpoint = cluster.Nodes[0].Server.Endpoint;
        await using var admin = await RecoverKvClient.ConnectAsync(endpoint);
        await admin.CreateSpaceAsync("a", new() { QuotaBytes = 16 * 1024 * 1024 });
        using var system = ActorSystem.Create("app", ConfigurationFactory.ParseString(
            $$"""{{RecoverKvLease.ConfigPath}} { endpoints = ["{{endpoint}}"], space = a }""")
            .WithFallback(RecoverKvLease.DefaultConfig));
        var section = new ConfigurationBuilder()
            .AddInMemoryCollection([new("Endpoints", endpoint), new("Space", "a")]).Build();
        await using var services = new ServiceCollection().AddRecoverKv(section).BuildServiceProvider();

        Assert.True(await LeaseProvider.Get(system).GetLease("job", RecoverKvLease.ConfigPath, "ann").Acquire());

        Assert.Equal("ann", (await services.GetRequiredService<IRecoverKvClient>().GetAsync("akka/leases/job")).Text);
        Assert.Null((await admin.GetAsync("akka/leases/job")).Text);
    }

    [Fact]
    public async Task A_lease_reports_an_unknown_space_until_it_exists_and_fails_after_its_system_has_terminated()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync(1);
        using var system = ActorSystem.Create("app", AkkaLeaseSpec.ConfigOf(cluster.Endpoints, "space = late"));
        var lease = LeaseProvider.Get(system).GetLease("job", RecoverKvLease.ConfigPath, "ann");
        Assert.Contains("\"late\"", (await Assert.ThrowsAsync<LeaseException>(lease.Acquire)).Message);

        await cluster.Client.CreateSpaceAsync("late", new() { QuotaBytes = 16 * 1024 * 1024 });
        Assert.True(await lease.Acquire() && await lease.Release());

        await system.Terminate();
        Assert.Contains("closed", (await Assert.ThrowsAsync<LeaseException>(lease.Acquire)).Message);
    }
}
