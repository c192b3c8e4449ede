using Akka.Actor;
using Akka.Discovery;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RecoverKV.Client;
using RecoverKV.Client.Akka.Hosting;
using RecoverKV.Server.Testing;
using RecoverKV.Specs;
using RecoverKV.Specs.Host;

namespace RecoverKV.MultiNode.Specs.Applications;

/// <summary>RecoverKV as the method of Akka.Discovery.</summary>
public sealed class DiscoverySpec
{
    private static readonly KeyRange Shop = KeyRange.Prefix("akka/services/shop/");

    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task Three_processes_form_a_cluster_without_seed_nodes_and_one_side_survives_a_partition()
    {
        using var folder = new TemporaryFolder();
        await using var up = await RunningUp.StartWithSettingsAsync(folder.File("data"));
        await using var client = await RecoverKvClient.ConnectAsync(up.Contact, new() { Deadline = Poll.Limit });
        // Akka.Management's server binds only IPv4, so the IPv6 address is a mapped one.
        using Application first = Start("::ffff:127.0.0.1"), second = Start("127.0.0.1");
        await Poll.UntilAsync(async () => (await client.RangeAsync(Shop)).Items.Count == 2);

        await up.KillSequencerAsync();
        using var third = Start("127.0.0.1");
        foreach (var member in new[] { first, second, third }) await member.LineAsync("members 3");
        var formed = first.Lines("members 2").Length;
        await up.KillSequencerAsync();
        third.Send("cut");

        await third.LineAsync("terminated");
        await Poll.UntilAsync(() => first.Lines("members 2").Length > formed && second.Lines("members")[^1] == "2");
        Assert.Single((await client.RangeAsync(KeyRange.Prefix("akka/leases/"))).Items);
        await Poll.UntilAsync(async () => (await client.RangeAsync(Shop)).Items.Count == 2);
        await Poll.UntilAsync(async () => (await client.RangeAsync(KeyRange.Prefix("akka/clusters/"))).Count == 2);
        Assert.Empty(first.Lines("terminated").Concat(second.Lines("terminated")));

        Application Start(string management) => new("member", up.Contact, $"{Ports.Next(2)}", management, "3");
    }

    [Fact]
    public async Task An_instance_stays_registered_until_it_stops_and_other_values_are_ignored()
    {
        await using var cluster = await RecoverKvTestCluster.StartAsync();
        using var host = await StartAsync(akka => akka.WithRecoverKvDiscovery([cluster.Endpoints], "shop", "[::1]"));
        await Poll.UntilAsync(async () => (await cluster.Client.RangeAsync(Shop)).Items.Count == 1);

        await cluster.Client.DeleteAsync(Shop);
        await cluster.Client.PutAsync("akka/services/shop/note", "not an address");

        var found = await Poll.UntilAsync(() => Of(host).Lookup("shop", Poll.Limit), r => r.Addresses.Count > 0);
        Assert.Equal(("[::1]", 8558), (Assert.Single(found.Addresses).Host, found.Addresses[0].Port));
        Assert.Empty((await Of(host).Lookup("sho", Poll.Limit)).Addresses);
        await host.StopAsync();
        await Poll.UntilAsync(
            async () => (await cluster.Client.RangeAsync(Shop)).Items.Count == 1, TimeSpan.FromSeconds(8));
    }

    [Fact]
    public async Task A_lookup_without_a_cluster_fails_at_its_own_timeout()
    {
        using var host = await StartAsync(akka => akka.WithRecoverKvDiscovery([$"127.0.0.1:{Ports.Next()}"]));

        await Assert.ThrowsAsync<TimeoutException>(() => Of(host).Lookup("shop", TimeSpan.FromMilliseconds(100)));

        await host.StopAsync();
    }

    private static ServiceDiscovery Of(IHost host) =>
        Discovery.Get(host.Services.GetRequiredService<ActorSystem>()).Default;

    private static Task<IHost> StartAsync(Action<AkkaConfigurationBuilder> configure) =>
        new HostBuilder().ConfigureServices(services => services.AddAkka("shop", configure)).StartAsync();
}
