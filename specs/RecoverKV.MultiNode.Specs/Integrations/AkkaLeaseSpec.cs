using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using RecoverKV.Client;
using RecoverKV.Client.Akka.Coordination;
using RecoverKV.Client.Contracts;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;
using AkkaLease = Akka.Coordination.Lease;

namespace RecoverKV.MultiNode.Specs.Integrations;

/// <summary>RecoverKV keeps the contract of Akka.Coordination's lease. Owners have separate actor systems.</summary>
public sealed class AkkaLeaseSpec : MultiNodeSpec
{
    private const string Key = "akka/leases/jobs";
    private const string Short = "heartbeat-timeout = 2s, heartbeat-interval = 200ms";
    private static readonly TimeSpan Often = TimeSpan.FromMilliseconds(10);

    [Fact]
    public async Task One_owner_holds_the_lease_until_it_releases_it()
    {
        var store = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        var (first, second) = (LeaseOf("first", store), LeaseOf("second", store));
        Assert.False(first.CheckLease());

        Assert.True(await first.Acquire(TestActor.Tell));
        Assert.True(await first.Acquire());
        Assert.Equal("first", (await (await ConnectAsync(store)).GetAsync(Key)).Text);
        Assert.False(await second.Acquire());
        Assert.True(await second.Release());
        Assert.False(await second.Acquire());
        Assert.Equal((true, false), (first.CheckLease(), second.CheckLease()));

        Assert.True(await first.Release());
        Assert.False(first.CheckLease());
        Assert.True(await second.Acquire());
        Assert.False(await first.Acquire());
        // A release is not a loss.
        Assert.True(await second.Release());
        await AssertNoLossSoFarAsync(first, store);
    }

    // The split-brain resolver asks for its lease only in a partition.
    [Fact]
    public async Task A_lease_that_nobody_has_asked_for_reports_that_it_cannot_connect()
    {
        var system = StartSystem(ConfigOf($"127.0.0.1:{Ports.Next()}"));
        system.EventStream.Subscribe(TestActor, typeof(Akka.Event.Warning));

        LeaseProvider.Get(system).GetLease("jobs", RecoverKvLease.ConfigPath, "ann");

        await FishForMessageAsync<Akka.Event.Warning>(line => $"{line.Message}".Contains("lease has not been working"));
    }

    [Fact]
    public async Task Of_owners_that_ask_at_once_exactly_one_wins()
    {
        var provider = LeaseProvider.Get(StartSystem(ConfigOf((await StartClusterAsync(1, tls: false)).Endpoints[0])));
        var owners = Enumerable.Range(0, 8).Select(i => provider.GetLease("jobs", RecoverKvLease.ConfigPath, $"{i}"));
        for (var round = 0; round < 10; round++)
        {
            var acquired = await Task.WhenAll(owners.Select(owner => owner.Acquire()));
            Assert.Single(acquired, won => won);
            Assert.Equal(acquired, owners.Select(owner => owner.CheckLease()));
            await Task.WhenAll(owners.Select(owner => owner.Release()));
        }
    }

    [Fact]
    public async Task Calls_that_overlap_take_effect_in_their_order()
    {
        var store = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        var (first, second) = (LeaseOf("first", store), LeaseOf("second", store));

        Assert.DoesNotContain(false, await Task.WhenAll(first.Acquire(), first.Release(), first.Acquire()));
        Assert.False(await second.Acquire());
        await Task.WhenAll(first.Release(), first.Acquire(), first.Release());
        Assert.True(await second.Acquire());
    }

    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task A_holder_that_is_cut_off_loses_the_lease_before_another_owner_acquires_it()
    {
        var relay = await StartNodeBehindRelayAsync();
        var waiter = LeaseOf("waiter", relay.Endpoint);
        await waiter.Acquire();
        await waiter.Release();
        var holdersRoute = relay.NewRoute();
        var holder = LeaseOf("holder", relay.Endpoint, Short);
        Assert.True(await holder.Acquire(reason => TestActor.Tell((reason, holder.CheckLease()))));

        holdersRoute.Cut();
        await AwaitConditionAsync(() => waiter.Acquire(), TestCluster.Timeout, Often);
        TestActor.Tell("acquired");

        Assert.False(holder.CheckLease());
        var (reason, heldInCallback) = await ExpectMsgAsync<(Exception, bool)>();
        Assert.IsType<LeaseException>(reason);
        Assert.False(heldInCallback);
        await ExpectMsgAsync("acquired");

        // The former holder cannot take the lease from its successor.
        holdersRoute.Heal();
        Assert.True(await holder.Release());
        Assert.False(await holder.Acquire());
        Assert.True(waiter.CheckLease());
    }

    [Fact]
    [Trait(Tier.Name, Tier.Slow)]
    public async Task A_restarted_owner_waits_until_the_lease_of_its_predecessor_has_expired()
    {
        var store = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        var system = StartSystem(ConfigOf(store, Short));
        var (predecessor, successor) = (LeaseOf("same", system), LeaseOf("same", store));
        var sinceAcquired = Stopwatch.StartNew();
        Assert.True(await predecessor.Acquire(TestActor.Tell));
        Assert.False(await successor.Acquire());

        await system.Terminate();
        await ExpectMsgAsync<LeaseException>();
        Assert.False(predecessor.CheckLease());
        await AwaitConditionAsync(() => successor.Acquire(), TestCluster.Timeout, Often);
        Assert.True(sinceAcquired.Elapsed >= TimeSpan.FromSeconds(2));
    }

    [Theory]
    [Trait(Tier.Name, Tier.Slow)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_acquisition_whose_response_is_lost_is_settled_by_the_next_call(bool acquireAgain)
    {
        var relay = await StartNodeBehindRelayAsync();
        var client = await ConnectAsync(relay.Endpoint);
        await client.PutAsync("warm", "up");
        var route = relay.NewRoute();
        var lease = LeaseOf("unlucky", relay.Endpoint, "lease-operation-timeout = 2s");

        route.CutAfter("unlucky"u8);
        await Assert.ThrowsAsync<LeaseTimeoutException>(lease.Acquire);
        Assert.False(lease.CheckLease());
        Assert.Equal("unlucky", (await client.GetAsync(Key)).Text);

        route.Heal();
        Assert.True(await (acquireAgain ? lease.Acquire() : lease.Release()));
        Assert.Equal(acquireAgain, lease.CheckLease());
        Assert.Equal(acquireAgain ? "unlucky" : null, (await client.GetAsync(Key)).Text);
    }

    [Fact]
    public async Task The_latest_callback_is_called_when_an_operator_deletes_the_key()
    {
        var store = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        var lease = LeaseOf("owner", store);
        await lease.Acquire(_ => TestActor.Tell("replaced"));
        await lease.Acquire(_ => TestActor.Tell("lost"));
        await lease.Acquire();

        await (await ConnectAsync(store)).DeleteAsync(Key);
        await ExpectMsgAsync("lost");
        Assert.False(lease.CheckLease());
        Assert.True(await lease.Acquire());
        await AssertNoLossSoFarAsync(lease, store);
    }

    [Fact]
    public async Task The_lease_is_renewed_at_the_heartbeat_interval_and_over_TLS()
    {
        var cluster = await StartClusterAsync(1, tls: true);
        var tls = cluster.Tls!.Client;
        var lease = LeaseOf("owner", cluster.Endpoints[0], $$"""
            heartbeat-timeout = 1h, heartbeat-interval = 50ms, key-prefix = "other/"
            tls { authority = "{{tls.Authority}}", certificate = "{{tls.Certificate}}", key = "{{tls.Key}}" }
            """);
        Assert.True(await lease.Acquire());

        var client = StopAfterwards(await RecoverKvClient.ConnectAsync(cluster.Endpoints, new() { Tls = tls }));
        var found = await client.RangeAsync(new RangeQuery { Range = KeyRange.Only("other/jobs") });
        var key = Assert.Single(found.Items);
        // Without a renewal, the remaining time only falls.
        var (before, now) = (long.MaxValue, long.MaxValue);
        await AwaitConditionAsync(
            async () =>
            {
                (before, now) = (now, (await client.GetLeaseAsync(key.Lease))!.Left);
                return now > before;
            },
            TestCluster.Timeout, Often);
    }

    [Fact]
    public async Task Acquire_fails_with_the_cause_while_the_store_is_down()
    {
        var cluster = StopAfterwards(TestCluster.Of(["n1"], ""));
        var lease = LeaseOf("owner", cluster.Endpoints[0], "lease-operation-timeout = 500ms");
        var failure = await Assert.ThrowsAsync<LeaseTimeoutException>(lease.Acquire);
        Assert.Contains(cluster.Endpoints[0], failure.Message);

        await cluster.StartAsync(cluster.Nodes[0]);
        await AwaitAssertAsync(async () => Assert.True(await lease.Acquire()));
    }

    [Theory]
    [InlineData("endpoints = []", "\"endpoints\"", "expected a list")]
    [InlineData("endpoints = \"127.0.0.1:1\"", "\"endpoints\"", "expected a list")]
    [InlineData("endpoints = [nowhere]", "\"endpoints\"", "expected host:port")]
    [InlineData("connection-string = localhost", "\"endpoints\"", "expected none")]
    [InlineData("endpoints = []\nconnection-string = \"localhost;Space=\"", "\"connection-string\"", "Space is empty")]
    [InlineData("tls.key = app.key", "\"tls.authority\"", "expected the path")]
    [InlineData("tls.authority = missing.pem", "\"tls\"", "missing.pem")]
    [InlineData("expire-on-release = maybe", "\"expire-on-release\"", "expected on or off")]
    [InlineData("lease-operation-timeout = 0s", "\"lease-operation-timeout\"", "expected a duration")]
    public void A_bad_setting_is_named(string setting, string name, string problem)
    {
        var failure = Assert.ThrowsAny<Exception>(() => LeaseOf("owner", "127.0.0.1:1", setting)).GetBaseException();
        Assert.IsType<ConfigurationException>(failure);
        Assert.Contains(name, failure.Message);
        Assert.Contains(problem, failure.Message);
    }

    /// <summary>The lease's section as a user writes it, without the package's defaults.</summary>
    internal static Config ConfigOf(string endpoint, string settings = "") => $$"""
        akka.coordination.lease.recoverkv {
          lease-class = "RecoverKV.Client.Akka.Coordination.RecoverKvLease, RecoverKV.Client.Akka"
          endpoints = ["{{endpoint}}"]
          lease-operation-timeout = 60s
          {{settings}}
        }
        """;

    /// <summary>Causes a loss, whose report must be the test actor's next message.</summary>
    private async Task AssertNoLossSoFarAsync(AkkaLease lease, string store)
    {
        Assert.True(await lease.Acquire(_ => TestActor.Tell("lost later")));
        await (await ConnectAsync(store)).DeleteAsync(Key);
        await ExpectMsgAsync("lost later");
    }

    private AkkaLease LeaseOf(string owner, string endpoint, string settings = "") =>
        LeaseOf(owner, StartSystem(ConfigOf(endpoint, settings)));

    private static AkkaLease LeaseOf(string owner, ActorSystem system) =>
        LeaseProvider.Get(system).GetLease("jobs", RecoverKvLease.ConfigPath, owner);

    private async Task<RecoverKvClient> ConnectAsync(string endpoint) =>
        StopAfterwards(await RecoverKvClient.ConnectAsync([endpoint]));
}
