using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Akka.Store;
using RecoverKV.Client.Contracts;
using RecoverKV.Specs.Client;
using RecoverKV.Specs.Host;

namespace RecoverKV.Specs.ActorApi;

/// <summary>What a store actor answers when it is overloaded or the cluster fails.</summary>
public sealed class StoreFailuresSpec : ActorApiKit
{
    private static readonly WriteSession Session = new(Guid.NewGuid(), 1);
    private static readonly RecoverKvClientOptions Short = new() { Deadline = TimeSpan.FromMilliseconds(300) };

    private static string[] Nobody => [$"127.0.0.1:{RunningUp.FreePorts()}"];

    [Fact]
    public async Task Without_a_node_nothing_is_applied_but_a_numbered_write_may_have_been()
    {
        var store = Sys.ActorOf(RecoverKvStore.Props(Nobody, Short));
        await RefusedAsync(store, new Put("k", "v"), FailureReason.Unavailable, "no node is responding");
        await RefusedAsync(store, new Watch("k"), FailureReason.Unavailable);
        await AskAsync<OutcomeUnknown>(store, new Put("k", "v") { Session = Session, Number = 1 });
    }

    [Fact]
    public async Task A_write_without_a_response_has_an_unknown_outcome_and_a_refused_one_is_not_applied()
    {
        await using var cluster = new FakeCluster { Store = Session.Cluster };
        await using var client = await cluster.ConnectAsync(deadlineSeconds: 1);
        var store = Sys.ActorOf(RecoverKvStore.Props(client));
        await AskAsync<Written>(store, new Put("k", "v"));
        cluster.Intercept = (_, message, _) => message is WriteBatch;
        await AskAsync<OutcomeUnknown>(store, new Put("k", "v"));

        cluster.Intercept = (_, message, reply) =>
        {
            if (message is not WriteBatch batch) return false;
            reply(new WriteReplies(
                [.. batch.Requests.Select(w => new WriteAnswer(w.Session, w.Number, WriteStatus.Full, 0, []))]));
            return true;
        };
        await RefusedAsync(store, new Put("k", "v"), FailureReason.StoreFull);
        var numbered = new Put("k", "v") { Session = Session with { Id = 99 }, Number = 1 };
        Assert.Equal(FailureReason.StoreFull, (await AskAsync<OutcomeUnknown>(store, numbered)).Reason);
    }

    [Fact]
    public async Task Requests_beyond_the_limits_are_busy_and_a_stopping_actor_answers_the_others()
    {
        var limits = new StoreLimits { Requests = 3, RequestBytes = 1000 };
        var nobody = Nobody;
        var store = Sys.ActorOf(StoreActor.PropsFor(() => new ClientSource(nobody, new(), false), limits));
        store.Tell(new Put("k", new byte[900]) { CorrelationId = 1 });
        await RefusedAsync(store, new Put("k", new byte[900]), FailureReason.Busy);
        store.Tell(new Get("k") { CorrelationId = 2 });
        store.Tell(new Get("k") { CorrelationId = 3 });
        await RefusedAsync(store, new Get("k"), FailureReason.Busy);
        var numbered = await AskAsync<OutcomeUnknown>(store, new Delete("k") { Session = Session, Number = 1 });
        Assert.Equal(FailureReason.Busy, numbered.Reason);

        Sys.Stop(store);
        Assert.Equal([1, 2, 3], ReceiveN(3, ServingNode.Limit).Cast<NotApplied>().Select(reply => reply.CorrelationId));
    }

    [Fact]
    public async Task Watches_are_bounded_and_a_compacted_one_names_the_first_revision()
    {
        await using var node = await ServingNode.StartAsync("actors.max-watches = 1");
        var store = Sys.ActorSelection(node.Endpoint.StorePath);
        await AskAsync<Written>(store, new Put("k", "1"));
        var last = await AskAsync<Written>(store, new Put("k", "2"));
        store.Tell(new Watch("k"), TestActor);
        await ExpectMsgAsync<WatchStarted>();
        var watch = await WatchAsync(LastSender);
        await RefusedAsync(store, new Watch("k"), FailureReason.Busy);
        watch.Tell(WatchCancel.Instance);
        await ExpectTerminatedAsync(watch);

        await using (var client = await RecoverKvClient.ConnectAsync([node.Contact]))
            await client.CompactAsync(last.Revision);
        store.Tell(new Watch("k") { Options = new() { FromRevision = 1 } }, TestActor);
        var ended = (NotApplied)await FishForMessageAsync(message => message is not WatchStarted);
        Assert.Equal((FailureReason.Compacted, last.Revision), (ended.Reason, ended.FirstRevision));
    }

    [Fact]
    public async Task One_actor_system_leaves_watches_for_others()
    {
        await using var node = await ServingNode.StartAsync("actors.max-watches = 4");
        using var other = ActorSystem.Create("other", ConfigOf());
        var store = Sys.ActorSelection(node.Endpoint.StorePath);
        for (var i = 0; i < 3; i++)
        {
            store.Tell(new Watch("k"), TestActor);
            await FishForMessageAsync(message => message is WatchStarted);
        }

        var watch = await WatchAsync(LastSender);
        await RefusedAsync(store, new Watch("k"), FailureReason.Busy);
        await AskAsync<WatchStarted>(other.ActorSelection(node.Endpoint.StorePath), new Watch("k"));

        watch.Tell(WatchCancel.Instance);
        await FishForMessageAsync(message => message is Terminated);
        await Poll.UntilAsync(() => store.Ask(new Watch("k"), ServingNode.Limit), reply => reply is WatchStarted);
    }

    [Theory]
    [InlineData(4, 1_000_000)]
    [InlineData(100, 44_000)]
    public async Task One_actor_system_leaves_requests_for_others(int requests, long bytes)
    {
        using var other = ActorSystem.Create("other", ConfigOf());
        var (limits, nobody) = (new StoreLimits { Requests = requests, RequestBytes = bytes, IsShared = true }, Nobody);
        var store = Sys.ActorOf(StoreActor.PropsFor(() => new ClientSource(nobody, new(), false), limits));
        var (put, probe) = (new Put("k", new byte[10_000]), CreateTestProbe(other));
        for (var i = 0; i < 4; i++) store.Tell(put, TestActor);
        store.Tell(put, probe);
        store.Tell(PoisonPill.Instance);

        Assert.Equal(FailureReason.Unavailable, (await probe.ExpectMsgAsync<NotApplied>()).Reason);
        Assert.Equal(FailureReason.Busy, (await ExpectMsgAsync<NotApplied>()).Reason);
    }

    [Fact]
    public void Props_refuse_bad_arguments_at_once()
    {
        Assert.Throws<ArgumentException>(() => RecoverKvStore.Props(["no port:"]));
        Assert.Throws<ArgumentException>(() => RecoverKvStore.Props(Nobody, new() { Deadline = TimeSpan.Zero }));
    }
}
