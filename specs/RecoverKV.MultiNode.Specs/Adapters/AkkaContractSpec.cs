using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Discovery;
using Akka.Hosting;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Akka.Discovery;
using RecoverKV.Client.Akka.Hosting;
using RecoverKV.Client.Akka.Streams;
using RecoverKV.MultiNode.Specs.Extensions;
using AkkaLease = Akka.Coordination.Lease;

namespace RecoverKV.MultiNode.Specs.Adapters;

/// <summary>Discovery, the lease and the source keep the contracts of Akka's modules.</summary>
[Collection(nameof(SharedNode))]
public sealed class AkkaContractSpec(OneNode node) : IAsyncLifetime
{
    private readonly string _name = $"{Guid.NewGuid()}";
    private IHost? _host;

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", "127.0.0.1")]
    [InlineData("localhost", "localhost", null)]
    [InlineData("::1", "[::1]", null)]
    [InlineData("[0:0::1]", "[::1]", null)]
    public async Task The_bootstrap_can_build_a_URI_from_a_target_and_finds_its_own_host_in_it(
        string registered, string host, string? address)
    {
        var system = await StartAsync(akka => akka.WithRecoverKvDiscovery([node.Endpoint], _name, registered));

        var found = await Poll.UntilAsync(() => LookUpAsync(system, _name), result => result.Addresses.Count > 0);

        var target = Assert.Single(found.Addresses);
        Assert.Equal(host, new Uri($"http://{(object?)target.Address ?? target.Host}:{target.Port}").Host);
        Assert.Equal((_name, host, 8558), (found.ServiceName, target.Host, target.Port));
        Assert.Equal(address, target.Address?.ToString());
    }

    [Fact]
    public async Task The_bootstrap_needs_a_choice_about_a_second_cluster()
    {
        const string decider = "Akka.Management.Cluster.Bootstrap.LowestAddressJoinDecider, Akka.Management";
        var config = ConfigurationFactory.ParseString(
            $"akka.management.cluster.bootstrap.join-decider.class = \"{decider}\"");
        using var system = ActorSystem.Create("bootstrapped", config);

        Assert.Contains(
            "pass singleCluster: true",
            Assert.Throws<ConfigurationException>(() => BootstrapChoice.Require(system)).Message);
        BootstrapChoice.Require(
            await StartAsync(akka => akka.AddHocon(config, HoconAddMode.Prepend).AddSetup(new BootstrapChoice())));
    }

    [Fact]
    public async Task Values_that_make_no_URI_are_not_targets()
    {
        string[] values = ["http://localhost:1", "two words:1", "[::1:1", "localhost:0", ":1", "localhost:1"];
        foreach (var value in values) await node.Client.PutAsync($"akka/services/{_name}/{value}", value);
        var system = await StartAsync(akka => akka.WithRecoverKvDiscovery([node.Endpoint]));

        Assert.Equal([new("localhost", 1)], (await LookUpAsync(system, _name)).Addresses);
    }

    [Fact]
    public async Task A_process_registers_for_several_services_whose_names_may_contain_each_other()
    {
        var system = await StartAsync(akka => akka
            .WithRecoverKvDiscovery([node.Endpoint], _name, "localhost", 1)
            .WithRecoverKvDiscovery([node.Endpoint], $"{_name}/admin", "localhost", 2));
        var both = KeyRange.Prefix($"akka/services/{_name}");
        await Poll.UntilAsync(async () => (await node.Client.RangeAsync(both)).Count == 2);

        Assert.Equal(1, Assert.Single((await LookUpAsync(system, _name)).Addresses).Port);
        Assert.Equal(2, Assert.Single((await LookUpAsync(system, $"{_name}/admin")).Addresses).Port);
    }

    [Fact]
    public async Task A_lease_is_lost_when_its_key_is_overwritten_and_leases_of_other_names_are_not()
    {
        var option = new RecoverKvLeaseOption { Endpoints = [node.Endpoint], LeaseOperationTimeout = Poll.Limit };
        var system = await StartAsync(akka => akka.WithRecoverKvLease(option));
        AkkaLease lease = LeaseOf(_name), other = LeaseOf($"{_name}/1");
        var lost = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        Assert.True(await lease.Acquire(lost.SetResult) && await other.Acquire());

        await node.Client.PutAsync($"akka/leases/{_name}", "another owner");

        Assert.IsType<LeaseException>(await lost.Task.WaitAsync(Poll.Limit));
        Assert.Equal((false, true), (lease.CheckLease(), other.CheckLease()));
        Assert.True(await lease.Release());
        Assert.False(await lease.Acquire());

        AkkaLease LeaseOf(string name) => LeaseProvider.Get(system).GetLease(name, RecoverKvLease.ConfigPath, "owner");
    }

    [Fact]
    public async Task Each_materialization_of_a_source_is_a_watch_of_its_own()
    {
        var system = await StartAsync(_ => { });
        var graph = RecoverKvSource.Watch(system.ActorOf(RecoverKvStore.Props(node.Client)), KeyRange.Only(_name))
            .Select(change => change.Item.Text).TakeWhile(text => text != "end")
            .ToMaterialized(Sink.Seq<string>(), Keep.Both);
        var (firstStarted, first) = graph.Run(system.Materializer());
        await firstStarted;
        var revision = (await node.Client.PutAsync(_name, "a")).Revision;
        var (secondStarted, second) = graph.Run(system.Materializer());
        Assert.InRange(await secondStarted, revision, long.MaxValue);

        foreach (var value in new[] { "b", "end" }) await node.Client.PutAsync(_name, value);

        Assert.Equal(["a", "b"], await first.WaitAsync(Poll.Limit));
        Assert.Equal(["b"], await second.WaitAsync(Poll.Limit));
    }

    [Fact]
    public async Task The_materialized_task_ends_with_a_stream_whose_watch_never_started()
    {
        var system = await StartAsync(_ => { });
        var silent = system.ActorOf(Akka.TestKit.TestActors.BlackHoleActor.Props);
        var source = RecoverKvSource.Watch(silent, KeyRange.All);

        var cancelled = source.To(Sink.Cancelled<WatchEvent>()).Run(system.Materializer());
        await Assert.ThrowsAsync<TaskCanceledException>(() => cancelled.WaitAsync(Poll.Limit));

        var failed = source.To(Sink.Ignore<WatchEvent>()).Run(system.Materializer());
        system.Stop(silent);
        await Assert.ThrowsAsync<NotDoneException>(() => failed.WaitAsync(Poll.Limit));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        using (_host) await (_host?.StopAsync() ?? Task.CompletedTask);
    }

    private static Task<ServiceDiscovery.Resolved> LookUpAsync(ActorSystem system, string service) =>
        Discovery.Get(system).Default.Lookup(new Lookup(service, "management", "tcp"), Poll.Limit);

    private async Task<ActorSystem> StartAsync(Action<AkkaConfigurationBuilder> configure)
    {
        _host = await new HostBuilder().ConfigureServices(services => services.AddAkka("app", configure)).StartAsync();
        return _host.Services.GetRequiredService<ActorSystem>();
    }
}
