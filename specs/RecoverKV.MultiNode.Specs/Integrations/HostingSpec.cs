using Akka.Actor;
using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Hosting;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Integrations;

/// <summary>An application that is configured with Akka.Hosting.</summary>
public sealed class HostingSpec : MultiNodeSpec
{
    [Fact]
    public async Task The_registered_actor_waits_for_the_store_and_fails_over()
    {
        var cluster = StopAfterwards(TestCluster.Of(["n1", "n2", "n3"], ""));
        using var host = await StartAsync(
            akka => akka.WithRecoverKv(cluster.Endpoints, new() { Deadline = TestCluster.Timeout }));
        var store = host.Services.GetRequiredService<IRequiredActor<RecoverKvStore>>().ActorRef;

        store.Tell(new Put("before", "the store was up"), TestActor);
        await Task.WhenAll(cluster.Nodes.Select(cluster.StartAsync));
        var first = await ExpectMsgAsync<Written>();

        await cluster.WaitUntilHealedAsync();
        await (await cluster.SequencerAsync()).CrashAsync();
        Assert.True((await store.Ask<Written>(new Put("after", "the fail-over"))).Uid > first.Uid);
        Assert.Equal("the store was up", (await store.Ask<ValueRead>(new Get("before"))).Text);
        await host.StopAsync();
    }

    [Fact]
    public async Task Stopping_the_host_closes_the_connections()
    {
        var relay = await StartNodeBehindRelayAsync();
        using var host = await StartAsync(akka => akka.WithRecoverKv<HostingSpec>("second", [relay.Endpoint]));
        var store = host.Services.GetRequiredService<ActorRegistry>().Get<HostingSpec>();
        await store.Ask<Written>(new Put("k", "v"));
        Assert.NotEqual(0, relay.Connections);

        await host.StopAsync();
        await AwaitAssertAsync(() => Assert.Equal(0, relay.Connections));
    }

    [Fact]
    public async Task A_bad_contact_point_stops_the_start()
    {
        var failure = await Assert.ThrowsAsync<ArgumentException>(
            () => StartAsync(akka => akka.WithRecoverKv(["nowhere"])));
        Assert.Contains("expected host:port", failure.Message);
    }

    [Fact]
    public async Task The_lease_takes_its_settings_from_the_option()
    {
        var cluster = await StartClusterAsync(1, tls: true);
        var option = new RecoverKvLeaseOption
        {
            Endpoints = cluster.Endpoints,
            Tls = cluster.Tls!.Client,
            KeyPrefix = "a \"quoted\" \\ ${prefix} é/",
            HeartbeatTimeout = TimeSpan.FromSeconds(30),
            HeartbeatInterval = TimeSpan.FromSeconds(3),
            LeaseOperationTimeout = TestCluster.Timeout,
            ExpireOnRelease = true,
        };
        using var host = await StartAsync(
            akka => akka.WithRecoverKvLease(option).WithRecoverKv(cluster.Endpoints, new() { Tls = option.Tls }));

        var lease = LeaseProvider.Get(host.Services.GetRequiredService<ActorSystem>())
            .GetLease("jobs", option.ConfigPath, "owner");
        var timeouts = lease.Settings.TimeoutSettings;
        Assert.Equal(
            (option.HeartbeatTimeout, option.HeartbeatInterval, option.LeaseOperationTimeout),
            (timeouts.HeartbeatTimeout, timeouts.HeartbeatInterval, timeouts.OperationTimeout));
        Assert.True(await lease.Acquire());
        Assert.True(await lease.Release());

        // The key stays until it expires.
        var store = host.Services.GetRequiredService<IRequiredActor<RecoverKvStore>>().ActorRef;
        Assert.Equal("owner", (await store.Ask<ValueRead>(new Get(option.KeyPrefix + "jobs"))).Text);
        await host.StopAsync();
    }

    private static Task<IHost> StartAsync(Action<AkkaConfigurationBuilder> configure) => new HostBuilder()
        .ConfigureServices(services => services.AddAkka(
            "app", akka => configure(akka.AddHocon(Defaults, HoconAddMode.Append))))
        .StartAsync();
}
