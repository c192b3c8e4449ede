using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.TestKit;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Streams;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Integrations;

/// <summary>A watch as an Akka.Streams source.</summary>
public sealed class WatchSourceSpec() : MultiNodeSpec(RecoverKvStore.RemoteConfig)
{
    [Fact]
    public async Task Over_the_local_actor_every_change_arrives_once_through_a_fail_over()
    {
        var cluster = await StartClusterAsync(3, tls: false);
        var store = Sys.ActorOf(RecoverKvStore.Props(cluster.Endpoints, new() { Deadline = TestCluster.Timeout }));
        var (started, changes) = RecoverKvSource.Watch(store, KeyRange.Prefix("job/"))
            .Take(40)
            .ToMaterialized(Sink.Seq<WatchEvent>(), Keep.Both)
            .Run(Sys.Materializer());
        await started;

        // Each node fails once, so the sequencer does, and so does the node that serves the watch.
        var revisions = new List<long>();
        await WriteAsync();
        foreach (var node in cluster.Nodes)
        {
            await node.CrashAsync();
            await WriteAsync();
            await cluster.StartAsync(node);
            await cluster.WaitUntilHealedAsync();
        }

        Assert.Equal(revisions, (await changes.WaitAsync(TestCluster.Timeout)).Select(change => change.Revision));

        async Task WriteAsync()
        {
            for (var i = 0; i < 10; i++) revisions.Add((await store.Ask<Written>(new Put($"job/{i}", "v"))).Revision);
        }
    }

    [Fact]
    public async Task A_batch_is_not_acknowledged_while_the_stream_has_not_taken_all_of_it()
    {
        var watch = CreateTestProbe();
        var (stream, stage) = await StartWithBatchAsync(watch);
        await watch.WatchAsync(stage);

        // The sink takes one element ahead, so one of the three is left.
        Assert.Equal(2, (await stream.PullAsync()).Value.Revision);
        watch.Send(stage, new NotApplied(FailureReason.Unavailable, "The watch ended."));

        // An acknowledgement would arrive first.
        await watch.ExpectTerminatedAsync(stage);
    }

    [Fact]
    public async Task A_batch_is_acknowledged_when_the_stream_has_taken_it()
    {
        var watch = CreateTestProbe();
        var (stream, _) = await StartWithBatchAsync(watch);

        Assert.Equal(2, (await stream.PullAsync()).Value.Revision);
        Assert.Equal(3, (await stream.PullAsync()).Value.Revision);
        Assert.Equal(4, (await stream.PullAsync()).Value.Revision);
        await watch.ExpectMsgAsync<WatchAck>();

        Sys.Stop(watch);
        await Assert.ThrowsAsync<NotDoneException>(stream.PullAsync);
    }

    [Fact]
    public async Task Over_a_node_s_actor_the_watch_ends_when_the_stream_is_cancelled()
    {
        var node = (await StartClusterAsync(1, TestNode.WithActorApi, tls: false)).Nodes[0];
        var store = await Sys.ActorSelection(node.StorePath).ResolveOne(TestCluster.Timeout);
        var ((started, killSwitch), _) = RecoverKvSource.Watch(store, KeyRange.Only("k"))
            .ViaMaterialized(KillSwitches.Single<WatchEvent>(), Keep.Both)
            .ToMaterialized(Sink.ForEach<WatchEvent>(change => TestActor.Tell(change.Item.Text)), Keep.Both)
            .Run(Sys.Materializer());
        await started;
        await store.Ask<Written>(new Put("k", "v"));
        await ExpectMsgAsync("v");
        var server = (await node.ActorApi.SystemAsync()).System;
        var watch = await server.ActorSelection("/user/spaces/*/watch-*").ResolveOne(TestCluster.Timeout);

        killSwitch.Shutdown();
        await watch.WatchAsync().WaitAsync(TestCluster.Timeout);
    }

    [Fact]
    public async Task A_compacted_revision_fails_the_stream()
    {
        var cluster = await StartClusterAsync(1, tls: false);
        var client = StopAfterwards(await RecoverKvClient.ConnectAsync(cluster.Endpoints));
        await client.PutAsync("k", "first");
        var last = await client.PutAsync("k", "last");
        await client.CompactAsync(last.Revision);

        var source = RecoverKvSource.Watch(
            Sys.ActorOf(RecoverKvStore.Props(client)), KeyRange.Only("k"), new() { FromRevision = 1 });
        var failure = await Assert.ThrowsAsync<CompactedException>(Pull(source).PullAsync);
        Assert.Equal(last.Revision, failure.FirstRevision);
    }

    /// <summary>Starts a stream that a probe serves, and sends it revisions 2 to 4 in one batch.</summary>
    private async Task<(ISinkQueue<WatchEvent> Stream, IActorRef Stage)> StartWithBatchAsync(TestProbe watch)
    {
        var store = CreateTestProbe();
        var stream = Pull(RecoverKvSource.Watch(store, KeyRange.All));
        await store.ExpectMsgAsync<Watch>();
        watch.Send(store.LastSender, new WatchStarted(1));
        watch.Send(store.LastSender, new WatchEvents([.. Enumerable.Range(2, 3).Select(Change)]));
        return (stream, store.LastSender);

        static WatchEvent Change(int revision) =>
            new(WatchEventKind.Put, new("k", default, 2, revision, 1, 0, revision), null, revision, true);
    }

    private ISinkQueue<WatchEvent> Pull(Source<WatchEvent, Task<long>> source) => source.RunWith(
        Sink.Queue<WatchEvent>().WithAttributes(Attributes.CreateInputBuffer(1, 1)), Sys.Materializer());
}
