using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Akka.Remote.Transport;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.Integrations;

/// <summary>
/// A cluster singleton of Akka.Cluster.Tools under the RecoverKV lease. Every instance reports its start and its stop
/// to the test actor, so the order of those messages shows whether two ever ran at once.
/// </summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class ClusterSingletonSpec : MultiNodeSpec
{
    [Fact]
    public async Task Two_separate_clusters_run_one_singleton_also_when_the_holder_is_cut_off_from_the_store()
    {
        var relay = await StartNodeBehindRelayAsync();
        var eastRoute = relay.NewRoute();
        var east = StartMember("east", relay.Endpoint, heartbeatTimeout: 3);
        await ExpectMsgAsync("east started");
        relay.NewRoute();
        var west = StartMember("west", relay.Endpoint, heartbeatTimeout: 3);
        await IsRefusedAsync(west);

        eastRoute.Cut();
        await ExpectMsgAsync("east stopped");
        await ExpectMsgAsync("west started");
        eastRoute.Heal();
        await IsRefusedAsync(east);

        await west.LeaveAsync();
        await ExpectMsgAsync("west stopped");
        await ExpectMsgAsync("east started");
    }

    [Fact]
    public async Task A_singleton_that_stops_for_longer_than_the_time_to_live_keeps_the_lease_until_then()
    {
        var store = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        var east = StartMember("east", store, heartbeatTimeout: 3, stopsSlowly: true);
        await ExpectMsgAsync("east started");
        await IsRefusedAsync(StartMember("west", store, heartbeatTimeout: 3));

        east.Leave(east.SelfAddress);
        await ExpectMsgAsync("east is finishing");
        var singleton = LastSender;
        await ExpectNoMsgAsync(TimeSpan.FromSeconds(4));
        singleton.Tell(PoisonPill.Instance);

        await ExpectMsgAsync("east stopped");
        await ExpectMsgAsync("west started");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_hand_over_does_not_wait_for_the_lease_to_expire(bool isSameCluster)
    {
        var store = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        var older = StartMember("older", store, heartbeatTimeout: 3600, stopsSlowly: true);
        await ExpectMsgAsync("older started");
        var younger = StartMember("younger", store, heartbeatTimeout: 3600, seed: isSameCluster ? older : null);
        await (isSameCluster ? UpAsync(younger, members: 2) : IsRefusedAsync(younger));

        older.Leave(older.SelfAddress);
        await ExpectMsgAsync("older is finishing");
        // The system terminates before the singleton has finished, or right after it.
        if (isSameCluster) LastSender.Tell(PoisonPill.Instance);
        else await older.System.Terminate();

        await ExpectMsgAsync("older stopped");
        await ExpectMsgAsync("younger started");
    }

    [Fact]
    public async Task After_a_split_only_one_side_runs_the_singleton_until_its_member_dies()
    {
        var store = (await StartClusterAsync(1, tls: false)).Endpoints[0];
        var older = StartMember("older", store, heartbeatTimeout: 3);
        await ExpectMsgAsync("older started");
        var younger = StartMember("younger", store, heartbeatTimeout: 3, seed: older);
        await UpAsync(older, members: 2);
        await UpAsync(younger, members: 2);

        // Each side downs the other, and so has the oldest member of a cluster.
        await CutAsync(older, younger);
        await CutAsync(younger, older);
        older.Down(younger.SelfAddress);
        younger.Down(older.SelfAddress);
        await UpAsync(older, members: 1);
        await IsRefusedAsync(younger);

        await older.System.Terminate();
        await ExpectMsgAsync("older stopped");
        await ExpectMsgAsync("younger started");
    }

    [Fact]
    public async Task The_singleton_stays_where_it_is_when_the_sequencer_fails()
    {
        var store = await StartClusterAsync(3, tls: false);
        var sequencer = await store.SequencerAsync();
        StartMember("east", sequencer.Endpoint, heartbeatTimeout: 5);
        await ExpectMsgAsync("east started");
        var west = StartMember("west", store.Nodes.First(n => n != sequencer).Endpoint, heartbeatTimeout: 5);
        await IsRefusedAsync(west);

        await sequencer.CrashAsync();
        // Without renewals at the new sequencer, the holder would lose the lease within this time.
        await ExpectNoMsgAsync(TimeSpan.FromSeconds(5));
        Assert.NotEqual(sequencer, await store.SequencerAsync());
    }

    /// <summary>Starts a member that joins <paramref name="seed"/>, or forms a cluster of its own.</summary>
    private Cluster StartMember(
        string name, string store, int heartbeatTimeout, Cluster? seed = null, bool stopsSlowly = false)
    {
        var lease = AkkaLeaseSpec.ConfigOf(
            store, $"heartbeat-timeout = {heartbeatTimeout}s, heartbeat-interval = 200ms");
        var system = StartSystem(lease.WithFallback(ConfigurationFactory.ParseString($$"""
            akka.actor.provider = cluster
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            {{Links.Hocon}}
            akka.cluster {
              singleton.use-lease = akka.coordination.lease.recoverkv
              singleton.lease-retry-interval = 100ms
              singleton.hand-over-retry-interval = 100ms
              downing-provider-class = ""
              failure-detector { heartbeat-interval = 100ms, acceptable-heartbeat-pause = 500ms }
              failure-detector.expected-response-after = 100ms
              unreachable-nodes-reaper-interval = 100ms
              gossip-interval = 100ms
              leader-actions-interval = 100ms
              periodic-tasks-initial-delay = 100ms
            }
            # Terminate is a crash: the member does not leave, and does not release the lease.
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            """)));
        var reports = TestActor;
        system.ActorOf(
            ClusterSingletonManager.Props(
                Props.Create(() => new Singleton(name, reports)), stopsSlowly ? "finish" : PoisonPill.Instance,
                ClusterSingletonManagerSettings.Create(system)),
            "singleton");
        var member = Cluster.Get(system);
        member.Join((seed ?? member).SelfAddress);
        return member;
    }

    /// <summary>Waits until a member wants to run the singleton and does not get the lease.</summary>
    private async Task IsRefusedAsync(Cluster member)
    {
        var log = CreateTestProbe();
        member.System.EventStream.Subscribe(log, typeof(Info));
        await log.FishForMessageAsync<Info>(line => $"{line.Message}" == "Acquire lease result False");
        member.System.EventStream.Unsubscribe(log);
        Assert.False(HasMessages);
    }

    private Task UpAsync(Cluster member, int members) => AwaitAssertAsync(() =>
        Assert.Equal(Enumerable.Repeat(MemberStatus.Up, members), member.State.Members.Select(m => m.Status)));

    private static async Task CutAsync(Cluster from, Cluster to) => Assert.True(
        await ((IRemoteActorRefProvider)from.System.Provider).Transport.ManagementCommand(
            new SetThrottle(to.SelfAddress, ThrottleTransportAdapter.Direction.Both, Blackhole.Instance)));

    private sealed class Singleton(string name, IActorRef reports) : UntypedActor
    {
        protected override void OnReceive(object message) => reports.Tell($"{name} is finishing");

        protected override void PreStart() => reports.Tell($"{name} started");

        protected override void PostStop() => reports.Tell($"{name} stopped");
    }
}
