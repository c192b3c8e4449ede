using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.MultiNode.Specs.Harness;
using RecoverKV.Server;
using RecoverKV.Server.Common;
using RecoverKV.Specs;

namespace RecoverKV.MultiNode.Specs.ActorApi;

/// <summary>The cluster actor of an application, with TLS, while nodes and networks fail.</summary>
public sealed class ClusterActorSpec : MultiNodeSpec
{
    private readonly Dictionary<TestNode, (Relay Relay, Relay.Route Route, Config Config)> _ports = [];
    private TestCluster _cluster = null!;

    public enum Fault
    {
        Kill,
        Stop,
        Freeze,
        Partition,
        Reset,
    }

    [Theory]
    [InlineData(Fault.Kill)]
    [InlineData(Fault.Stop)]
    [InlineData(Fault.Freeze)]
    [InlineData(Fault.Partition)]
    [InlineData(Fault.Reset)]
    public async Task Writes_a_watch_and_a_lease_go_on_while_each_node_fails_in_turn(Fault fault)
    {
        var store = await StartAsync(3);
        var (owner, watcher, writer) = (CreateTestProbe(), CreateTestProbe(), CreateTestProbe());
        store.Tell(new LeaseGrant(TimeSpan.FromSeconds(20)) { KeepAlive = true }, owner);
        var lease = (await owner.ExpectMsgAsync<LeaseGranted>()).Lease;
        store.Tell(new Watch("counter"), watcher);
        await watcher.ExpectMsgAsync<WatchStarted>();
        var (sent, written) = (0, new List<Written>());

        foreach (var node in _cluster.Nodes)
        {
            // The first 100 are in flight when the node fails, and the others follow it.
            Send(100);
            written.Add(await writer.ExpectMsgAsync<Written>());
            await BreakAsync(node, fault);
            Send(20);
            while (written.Count < sent) written.Add(await writer.ExpectMsgAsync<Written>());
            Assert.Equal($"{sent}", (await store.Ask<ValueRead>(new Get("counter"))).Text);
            var events = await EventsAsync(watcher, 120);
            Assert.Equal(
                Enumerable.Range(sent - 119, 120).Select(i => ($"{i}", (long)i, written[i - 1].Revision)),
                events.Select(change => (change.Text!, change.Item.Version, change.Revision)));
            await MendAsync(node);
        }

        Assert.Equal(Enumerable.Range(1, sent), written.Select(reply => (int)reply.CorrelationId));
        await store.Ask<LeaseInfo>(new LeaseTimeToLive(lease));
        Assert.False(owner.HasMessages || watcher.HasMessages);

        void Send(int count)
        {
            for (var end = sent + count; sent < end;)
                store.Tell(new Put("counter", $"{++sent}") { CorrelationId = sent }, writer);
        }
    }

    [Fact]
    public async Task Concurrent_increments_count_once_while_connections_keep_breaking()
    {
        var store = await StartAsync(3);
        var workers = Task.WhenAll(Enumerable.Range(0, 16).Select(async worker =>
        {
            for (long i = 0, revision = 0; i < 100; i++)
            {
                var swap = CompareAndSet.AtRevision($"count/{worker}", $"{i + 1}", revision);
                var reply = await store.Ask<Written>(swap);
                Assert.Equal(i == 0 ? null : revision, reply.Previous?.Revision);
                revision = reply.Revision;
            }
        }));
        for (var i = 0; await Task.WhenAny(workers, Task.Delay(300)) != workers; i++)
            _ports[_cluster.Nodes[i % 3]].Relay.Reset();

        await workers;
        var page = await store.Ask<RangePage>(new GetRange(KeyRange.Prefix("count/")));
        Assert.Equal(Enumerable.Repeat(100L, 16), page.Items.Select(item => item.Version));
    }

    [Fact]
    public async Task A_revision_that_spans_several_batches_is_resumed_in_its_middle()
    {
        var store = await StartAsync(1);
        store.Tell(new Watch(KeyRange.Prefix("wide/")), TestActor);
        await ExpectMsgAsync<WatchStarted>();
        var keys = Enumerable.Range(10, 20).Select(i => $"wide/{i}").ToList();
        await store.Ask<Transacted>(new Transact([], [.. keys.Select(key => Operation.Put(key, new byte[50_000]))]));

        List<string> seen = [];
        for (var batch = 0; seen.Count < keys.Count; batch++)
        {
            seen.AddRange((await ExpectMsgAsync<WatchEvents>()).Events.Select(change => $"{change.Key}"));
            if (batch is 0 or 2) Assert.True(_ports[_cluster.Nodes[0]].Relay.Reset());
            LastSender.Tell(WatchAck.Instance, TestActor);
        }

        Assert.Equal(keys, seen);
    }

    [Fact]
    public async Task Without_any_node_calls_fail_by_their_deadline_and_the_owner_of_a_lease_is_told()
    {
        var store = await StartAsync(1, TimeSpan.FromSeconds(2));
        var owner = CreateTestProbe();
        await Poll.UntilAsync(async () => await store.Ask(new Put("k", "v")) is Written);
        store.Tell(new LeaseGrant(TimeSpan.FromSeconds(3)) { KeepAlive = true, CorrelationId = 5 }, owner);
        var lease = (await owner.ExpectMsgAsync<LeaseGranted>()).Lease;

        await BreakAsync(_cluster.Nodes[0], Fault.Freeze);
        for (var i = 0; i < 500; i++) store.Tell(new Put("k", "never"), TestActor);

        Assert.Equal(FailureReason.Unavailable, (await ExpectMsgAsync<OutcomeUnknown>()).Reason);
        Assert.All(ReceiveN(499), reply => Assert.Contains("does not reply", ((NotApplied)reply).Message));
        var lost = await owner.ExpectMsgAsync<LeaseLost>();
        Assert.Equal((lease, 5), (lost.Lease, lost.CorrelationId));
    }

    [Fact]
    public async Task Every_actor_follows_a_restore_or_says_that_it_cannot()
    {
        var remote = await StartAsync(2);
        RecoverKvClientOptions options = new() { Tls = _cluster.Tls!.Client, Deadline = TestCluster.Timeout };
        await using var client = await RecoverKvClient.ConnectAsync(_cluster.Endpoints, options);
        var borrowing = Sys.ActorOf(RecoverKvStore.Props(client));
        IActorRef[] stores = [remote, Sys.ActorOf(RecoverKvStore.Props(_cluster.Endpoints, options))];
        var users = stores.Select(store => (Store: store, Watcher: CreateTestProbe(), Owner: CreateTestProbe()))
            .ToList();
        foreach (var (store, watcher, owner) in users)
        {
            await store.Ask<Written>(new Put("k", "in the backup"));
            store.Tell(new Watch("watched"), watcher);
            await watcher.ExpectMsgAsync<WatchStarted>();
            store.Tell(new LeaseGrant(TimeSpan.FromSeconds(9)) { KeepAlive = true }, owner);
            await owner.ExpectMsgAsync<LeaseGranted>();
        }

        var root = Path.GetDirectoryName(_cluster.Nodes[0].Data)!;
        var backup = Path.Combine(root, "backup.rkv");
        await BackupWriter.WriteAsync(StateParts.ReadAsync(client, null, default), backup);

        await remote.Ask<Written>(new Put("k", "lost"));
        await Task.WhenAll(_cluster.Nodes.Select(node => node.CrashAsync()));
        foreach (var node in _cluster.Nodes) Directory.Move(node.Data, $"{node.Data}.old");
        Backup.Restore(backup, root, ["n1", "n2"]);
        await Task.WhenAll(_cluster.Nodes.Select(node => node.StartAsync(_ports[node].Config)));

        foreach (var (store, watcher, owner) in users)
        {
            Assert.Equal(FailureReason.ClusterReplaced, (await watcher.ExpectMsgAsync<NotApplied>()).Reason);
            await owner.ExpectMsgAsync<LeaseLost>();
            Assert.Equal("in the backup", (await store.Ask<ValueRead>(new Get("k"))).Text);
            await store.Ask<Written>(new Put("after", "the restore"));
        }

        await Poll.UntilAsync(() => client.IsReplaced);
        Assert.Equal(FailureReason.ClusterReplaced, (await borrowing.Ask<NotApplied>(new Put("k", "v"))).Reason);
    }

    [Fact]
    public async Task A_node_that_dies_in_the_TLS_handshake_does_not_end_the_actor_system()
    {
        await StartAsync(1);
        var (node, (relay, _, _)) = (_cluster.Nodes[0], _ports[_cluster.Nodes[0]]);
        var system = ActorSystem.Create("app", RecoverKvStore.RemoteSetup(_cluster.Tls!.Client, Defaults));
        var (store, failures) = (system.ActorSelection(node.StorePath), CreateTestProbe());
        system.EventStream.Subscribe(failures, typeof(Akka.Remote.AssociationErrorEvent));

        relay.NewRoute().Cut();
        store.Tell(new Get("k"));
        await Poll.UntilAsync(() =>
        {
            relay.Reset();
            return failures.HasMessages;
        });
        relay.NewRoute();

        var probe = CreateTestProbe(system);
        await Poll.UntilAsync(() =>
        {
            store.Tell(new Get("k"), probe);
            return probe.HasMessages;
        });
        await probe.ExpectMsgAsync<ValueRead>();
        Assert.False(system.WhenTerminated.IsCompleted);
        await system.Terminate();
    }

    private static async Task<List<WatchEvent>> EventsAsync(TestProbe watcher, int count)
    {
        List<WatchEvent> events = [];
        while (events.Count < count)
        {
            events.AddRange((await watcher.ExpectMsgAsync<WatchEvents>()).Events);
            watcher.Reply(WatchAck.Instance);
        }

        return events;
    }

    /// <summary>Starts nodes whose actor ports are behind relays, and the application's actor.</summary>
    private async Task<IActorRef> StartAsync(int nodes, TimeSpan? deadline = null)
    {
        _cluster = StopAfterwards(TestCluster.Of([.. Enumerable.Range(1, nodes).Select(i => $"n{i}")], "", tls: true));
        foreach (var node in _cluster.Nodes)
        {
            var port = Ports.Next();
            var relay = StopAfterwards(new Relay(port));
            var outer = relay.Endpoint.Split(':')[1];
            _ports[node] = (
                relay, relay.NewRoute(), $"recoverkv.actors {{ enabled = on, port = {port}, public-port = {outer} }}");
        }

        await Task.WhenAll(_cluster.Nodes.Select(node => node.StartAsync(_ports[node].Config)));
        await _cluster.WaitUntilHealedAsync();
        return Sys.ActorOf(RecoverKvStore.RemoteProps(
            _cluster.Nodes.Select(node => node.StorePath), _cluster.Tls!.Client, deadline ?? TestCluster.Timeout));
    }

    private async Task BreakAsync(TestNode node, Fault fault)
    {
        var (relay, route, _) = _ports[node];
        // A killed node sends no last replies.
        if (fault is Fault.Kill or Fault.Freeze) route.Cut();
        if (fault is Fault.Kill or Fault.Reset) relay.Reset();
        if (fault is Fault.Kill) await node.CrashAsync();
        if (fault is Fault.Stop) await node.LeaveAsync();
        if (fault is Fault.Partition) await _cluster.IsolateAsync(node);
    }

    private async Task MendAsync(TestNode node)
    {
        _ports[node].Route.Heal();
        await _cluster.HealAsync();
        if (!node.IsRunning) await node.StartAsync(_ports[node].Config);
        await _cluster.WaitUntilHealedAsync();
    }
}
