using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Integrations;

/// <summary>Akka.Cluster.Sharding and the split-brain resolver under the RecoverKV lease. Both members keep sending to
/// all entities, and each entity notes whether it is already active when it starts.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ClusterShardingSpec : MultiNodeSpec
{
    private const string Lease = "akka.coordination.lease.recoverkv";
    private const int Entities = 6;

    private readonly ConcurrentDictionary<string, string> _active = [];
    private readonly ConcurrentQueue<string> _overlaps = [];

    [Fact]
    public async Task Leases_of_shards_keep_each_entity_on_one_side_of_a_split_brain()
    {
        var relay = await StartNodeBehindRelayAsync();
        var (east, west, route) = await StartAndPartitionAsync(relay, $"""
            akka.cluster.downing-provider-class = ""
            akka.cluster.sharding.use-lease = {Lease}
            """);

        // Each side downs the other, and wants all shards.
        var refusals = CreateTestProbe();
        west.System.EventStream.Subscribe(refusals, typeof(LogEvent));
        east.Down(west.SelfAddress);
        west.Down(east.SelfAddress);
        await refusals.FishForMessageAsync<LogEvent>(line => $"{line.Message}".Contains("Failed to get lease"));
        Assert.Contains("east", _active.Values);

        Cut(relay, route);
        await AllActiveOnAsync("west");
        Assert.Empty(_overlaps);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_resolver_keeps_the_side_that_gets_the_lease(bool eastLosesStore)
    {
        var relay = await StartNodeBehindRelayAsync();
        var (east, west, route) = await StartAndPartitionAsync(relay, $$"""
            akka.cluster.sharding.use-lease = "{{(eastLosesStore ? Lease : "")}}"
            akka.cluster.split-brain-resolver {
              active-strategy = lease-majority
              stable-after = 5s
              down-all-when-unstable = off
              lease-majority.lease-implementation = {{Lease}}
            }
            """);
        if (eastLosesStore) Cut(relay, route);

        var ended = await Task.WhenAny(east.System.WhenTerminated, west.System.WhenTerminated).WaitAsync(Poll.Limit);

        Assert.True(!eastLosesStore || ended == east.System.WhenTerminated);
        await AllActiveOnAsync(ended == east.System.WhenTerminated ? "west" : "east");
        Assert.Empty(_overlaps);
    }

    // The client would get around its route with a new connection.
    private static void Cut(Relay relay, Relay.Route route)
    {
        relay.NewRoute().Cut();
        route.Cut();
    }

    private async Task<(Cluster East, Cluster West, Relay.Route EastRoute)> StartAndPartitionAsync(
        Relay relay, string settings)
    {
        var route = relay.NewRoute();
        var east = await StartMemberAsync("east", relay.Endpoint, settings, null);
        relay.NewRoute();
        var west = await StartMemberAsync("west", relay.Endpoint, settings, east);
        var regions = new[] { east, west }.Select(one => ClusterSharding.Get(one.System).ShardRegion("entities"));
        await Poll.UntilAsync(async () =>
            (await regions.Last().Ask<CurrentRegions>(GetCurrentRegions.Instance, Poll.Limit)).Regions.Count == 2);
        var often = TimeSpan.FromMilliseconds(100);
        foreach (var region in regions)
        {
            for (var i = 0; i < Entities; i++)
                Sys.Scheduler.ScheduleTellRepeatedly(often, often, region, $"{i}", ActorRefs.NoSender);
        }

        await Poll.UntilAsync(() => _active.Count == Entities && _active.Values.Distinct().Count() == 2);
        foreach (var (from, to) in new[] { (east, west), (west, east) })
        {
            Assert.True(await ((IRemoteActorRefProvider)from.System.Provider).Transport.ManagementCommand(
                new SetThrottle(to.SelfAddress, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance)));
        }

        return (east, west, route);
    }

    private async Task<Cluster> StartMemberAsync(string name, string store, string settings, Cluster? seed)
    {
        var lease = AkkaLeaseSpec.ConfigOf(
            store, "heartbeat-timeout = 8s, heartbeat-interval = 500ms, lease-operation-timeout = 4s");
        var system = StartSystem(lease.WithFallback(ConfigurationFactory.ParseString($$"""
            akka.actor.provider = cluster
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            {{Links.Hocon}}
            akka.cluster {
              gossip-interval = 100ms
              leader-actions-interval = 100ms
              singleton.hand-over-retry-interval = 200ms
              sharding { lease-retry-interval = 200ms, retry-interval = 200ms, shard-failure-backoff = 1s }
            }
            {{settings}}
            """)).WithFallback(ClusterSharding.DefaultConfig()).WithFallback(ClusterSingleton.DefaultConfig()));
        // This opens the system's connection to the store, on the relay's present route.
        var warmUp = Akka.Coordination.LeaseProvider.Get(system).GetLease(name, Lease, name);
        Assert.True(await warmUp.Acquire() && await warmUp.Release());
        var member = Cluster.Get(system);
        member.Join((seed ?? member).SelfAddress);
        await ClusterSharding.Get(system).StartAsync(
            "entities", id => Props.Create(() => new Entity(id, name, this)), ClusterShardingSettings.Create(system),
            HashCodeMessageExtractor.Create(1000, message => message as string));
        return member;
    }

    private Task AllActiveOnAsync(string member) =>
        Poll.UntilAsync(() => _active.Values.Count(name => name == member) == Entities);

    private sealed class Entity(string id, string member, ClusterShardingSpec spec) : UntypedActor
    {
        protected override void PreStart()
        {
            if (!spec._active.TryAdd(id, member)) spec._overlaps.Enqueue($"{id} on {member}");
        }

        protected override void OnReceive(object message)
        {
        }

        protected override void PostStop() => spec._active.TryRemove(KeyValuePair.Create(id, member));
    }
}
