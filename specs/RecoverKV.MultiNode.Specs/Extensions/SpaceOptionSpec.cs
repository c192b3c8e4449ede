using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Client;
using RecoverKV.Client.Akka.Coordination;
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
}
