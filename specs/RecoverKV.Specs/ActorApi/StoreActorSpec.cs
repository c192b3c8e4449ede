using Akka.Actor;
using RecoverKV.Client;
using RecoverKV.Client.Akka;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.ActorApi;

/// <summary>The messages of the actor API, sent to a node over Akka.Remote.</summary>
public sealed class RemoteStoreSpec(SharedNode shared) : StoreActorSpec, IClassFixture<SharedNode>
{
    protected override ICanTell Store => Sys.ActorSelection(shared.Node.Endpoint.StorePath);

    protected override ICanTell OtherStore => Sys.ActorOf(RecoverKvStore.Props([shared.Node.Contact]));

    [Fact]
    public async Task The_store_can_be_resolved_and_identified()
    {
        var selection = Sys.ActorSelection(shared.Node.Endpoint.StorePath);
        var store = await selection.ResolveOne(ServingNode.Limit);
        await AskAsync<Written>(store, new Put("resolved", "v"));
        var identity = await AskAsync<ActorIdentity>(selection, new Identify("who"));
        Assert.Equal(("who", store), (identity.MessageId, identity.Subject));
    }

    [Fact]
    public Task A_node_keeps_no_lease_alive_for_a_client() => RefusedAsync(
        Store, new LeaseGrant(TimeSpan.FromSeconds(5)) { KeepAlive = true }, FailureReason.Invalid, "LeaseKeepAlive");

    [Fact]
    public async Task A_request_larger_than_a_frame_is_refused_with_the_setting_that_limits_it()
    {
        Store.Tell(new Put("huge", new byte[5 << 20]) { CorrelationId = 7 }, TestActor);
        var refusal = await ExpectMsgAsync<NotApplied>();
        Assert.Equal((FailureReason.Invalid, 7), (refusal.Reason, refusal.CorrelationId));
        Assert.Contains("recoverkv.client.max-request-size", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Many_large_reads_at_once_are_all_answered()
    {
        await AskAsync<Written>(Store, new Put("wide", new byte[1 << 20]));
        var replies = await Task.WhenAll(
            Enumerable.Range(0, 48).Select(_ => AskAsync<StoreReply>(Store, new Get("wide"))));
        Assert.All(replies, reply => Assert.True(
            reply is ValueRead { Value.Bytes.Length: 1 << 20 } or NotApplied { Reason: FailureReason.Busy }));
        Assert.Contains(replies, reply => reply is ValueRead);
    }
}

/// <summary>The same messages, sent to the cluster actor.</summary>
public sealed class ClusterStoreSpec(SharedNode shared) : OwnStoreSpec, IClassFixture<SharedNode>
{
    protected override ICanTell Store =>
        field ??= Sys.ActorOf(RecoverKvStore.RemoteProps([shared.Node.Endpoint.StorePath], null, ServingNode.Limit));

    protected override ICanTell OtherStore => Sys.ActorOf(RecoverKvStore.Props([shared.Node.Contact]));

    [Fact]
    public async Task A_failed_task_that_is_piped_to_it_ends_no_watch()
    {
        Store.Tell(new Watch("piped"), TestActor);
        await ExpectMsgAsync<WatchStarted>();
        Store.Tell(new Status.Failure(new InvalidOperationException()), ActorRefs.NoSender);
        await AskAsync<Written>(Store, new Put("piped", "v"));
        await ExpectMsgAsync<WatchEvents>();
    }

    [Fact]
    public async Task A_write_whose_session_was_evicted_gets_a_new_one()
    {
        await using var node = await ServingNode.StartAsync();
        var store = Sys.ActorOf(RecoverKvStore.RemoteProps([node.Endpoint.StorePath], null, ServingNode.Limit));
        await AskAsync<Written>(store, new Put("k", "first"));
        var other = Sys.ActorOf(RecoverKvStore.Props([node.Contact], new() { Deadline = ServingNode.Limit }));
        await Task.WhenAll(Enumerable.Range(0, 10_001).Select(_ => AskAsync<SessionOpened>(other, new OpenSession())));

        await Task.WhenAll(Enumerable.Range(0, 2000).Select(_ => AskAsync<Written>(store, new Put("k", "later"))));
        Assert.Equal(2001, (await AskAsync<RangePage>(store, new GetRange(KeyRange.Only("k")))).Items[0].Version);
    }
}

/// <summary>What both actors in an application do.</summary>
public abstract class OwnStoreSpec : StoreActorSpec
{
    [Fact]
    public async Task A_lease_is_kept_alive_until_its_owner_stops_and_a_loss_is_reported()
    {
        var grant = new LeaseGrant(TimeSpan.FromSeconds(3)) { KeepAlive = true };
        await RefusedAsync(Store, grant, FailureReason.Invalid, "needs an actor as its owner");
        var (leaving, staying) = (CreateTestProbe(), CreateTestProbe());
        Store.Tell(grant, staying);
        var kept = (await staying.ExpectMsgAsync<LeaseGranted>()).Lease;
        Store.Tell(grant, leaving);
        var left = (await leaving.ExpectMsgAsync<LeaseGranted>()).Lease;

        Sys.Stop(leaving);
        await AwaitAssertAsync(() => RefusedAsync(Store, new LeaseTimeToLive(left), FailureReason.LeaseUnknown));
        await AskAsync<LeaseRevoked>(OtherStore, new LeaseRevoke(kept));

        Assert.Equal(kept, (await staying.ExpectMsgAsync<LeaseLost>()).Lease);
    }
}

/// <summary>The same messages, sent to the local actor.</summary>
public sealed class LocalStoreSpec(SharedNode shared) : OwnStoreSpec, IClassFixture<SharedNode>
{
    protected override ICanTell Store => field ??= Sys.ActorOf(RecoverKvStore.Props([shared.Node.Contact]));

    protected override ICanTell OtherStore => Sys.ActorSelection(shared.Node.Endpoint.StorePath);

    [Fact]
    public async Task An_actor_over_the_application_s_client_leaves_that_client_open()
    {
        await using var client = await RecoverKvClient.ConnectAsync([shared.Node.Contact]);
        var store = Sys.ActorOf(RecoverKvStore.Props(client));
        await AskAsync<Written>(store, new Put("borrowed", "v"));
        await store.GracefulStop(ServingNode.Limit);
        Assert.Equal("v", (await client.GetAsync("borrowed")).Text);

        store = Sys.ActorOf(RecoverKvStore.Props(client));
        await client.DisposeAsync();
        await RefusedAsync(store, new Get("borrowed"), FailureReason.ClientClosed);
    }
}

/// <summary>What every store actor does.</summary>
public abstract class StoreActorSpec : ActorApiKit
{
    protected abstract ICanTell Store { get; }

    /// <summary>A store actor with another native client of the same cluster.</summary>
    protected abstract ICanTell OtherStore { get; }

    [Fact]
    public async Task Put_get_compare_and_set_and_delete()
    {
        var first = await AskAsync<Written>(Store, new Put("k", "one"));
        Assert.Equal(new ValueRead("k", new("one", first.Uid)), await AskAsync<ValueRead>(Store, new Get("k")));

        var failed = await AskAsync<ConditionFailed>(Store, new CompareAndSet("k", "two", expectedUid: 0));
        Assert.Equal((new StoredValue("one", first.Uid), first.Revision), (failed.Current, failed.Revision));
        var second = await AskAsync<Written>(Store, new CompareAndSet("k", [0, 255], first.Uid));
        Assert.Equal(("one", first.Revision + 1), (second.Previous?.Text, second.Revision));

        var deleted = await AskAsync<Written>(Store, new Delete("k") { ReturnPrevious = true });
        Assert.Equal(new StoredValue([0, 255], second.Uid), deleted.Previous);
        Assert.Null((await AskAsync<ValueRead>(Store, new Get("k"))).Value);
    }

    [Fact]
    public async Task Every_value_has_its_revision_and_a_compare_and_set_takes_one()
    {
        var first = await AskAsync<Written>(Store, CompareAndSet.AtRevision("revised", "one", 0));
        await AskAsync<Written>(Store, new Put("unrelated", "v"));
        var read = (await AskAsync<ValueRead>(Store, new Get("revised"))).Value!;
        var stale = await AskAsync<ConditionFailed>(Store, CompareAndSet.AtRevision("revised", "two", 0));
        var byUid = await AskAsync<ConditionFailed>(Store, new CompareAndSet("revised", "two", 0));
        var second = await AskAsync<Written>(Store, CompareAndSet.AtRevision("revised", "two"u8, read.Revision));
        Assert.All(
            [read, stale.Current, byUid.Current, second.Previous],
            value => Assert.Equal(("one", first.Uid, first.Revision), (value!.Text, value.Uid, value.Revision)));

        var third = await AskAsync<Written>(Store, new Put("revised", "three") { ReturnPrevious = true });
        var deleted = await AskAsync<Written>(Store, new Delete("revised") { ReturnPrevious = true });
        Assert.Equal((second.Revision, third.Revision), (third.Previous!.Revision, deleted.Previous!.Revision));
        var absent = await AskAsync<ConditionFailed>(Store, CompareAndSet.AtRevision("revised", "v", third.Revision));
        Assert.Equal((null, false), (absent.Current, absent.CurrentOmitted));
    }

    [Fact]
    public async Task Writes_of_one_sender_are_applied_and_answered_in_order()
    {
        for (var i = 1; i <= 2000; i++) Store.Tell(new Put("ordered", $"{i}") { CorrelationId = i }, TestActor);
        var replies = ReceiveN(2000, ServingNode.Limit).Cast<Written>().ToList();
        Assert.Equal(Enumerable.Range(1, 2000), replies.Select(reply => (int)reply.CorrelationId));
        Assert.Equal(replies.Select(reply => reply.Uid).Order(), replies.Select(reply => reply.Uid));
        Assert.Equal("2000", (await AskAsync<ValueRead>(Store, new Get("ordered"))).Text);
    }

    [Fact]
    public async Task A_numbered_write_takes_effect_once_through_any_store_actor()
    {
        var session = (await AskAsync<SessionOpened>(Store, new OpenSession())).Session;
        var put = new Put("once", "first") { Session = session, Number = 1 };
        var copies = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => AskAsync<Written>(Store, put)));
        await AskAsync<Written>(Store, new Put("once", "later") { Session = session, Number = 2 });
        Assert.All([.. copies, await AskAsync<Written>(OtherStore, put)], copy => Assert.Equal(copies[0], copy));
        var item = (await AskAsync<RangePage>(Store, new GetRange(KeyRange.Only("once")))).Items.Single();
        Assert.Equal(("later", 2), (item.Text, item.Version));

        // A refusal by the state machine is a result too: the copy is not applied when it could be.
        var leased = new Put("once", "leased") { Lease = 77, Session = session, Number = 3 };
        await RefusedAsync(Store, leased, FailureReason.LeaseUnknown);
        await AskAsync<LeaseGranted>(Store, new LeaseGrant(TimeSpan.FromMinutes(1)) { Lease = 77 });
        await RefusedAsync(OtherStore, leased, FailureReason.LeaseUnknown);

        var other = new Transact([], []) { Session = session, Number = 1 };
        await RefusedAsync(Store, other, FailureReason.Invalid, "used for a different write");
    }

    [Fact]
    public async Task A_session_that_the_cluster_does_not_know_applies_nothing_and_promises_nothing()
    {
        var session = (await AskAsync<SessionOpened>(Store, new OpenSession())).Session;
        WriteSession[] unknowns = [session with { Id = long.MaxValue }, session with { Cluster = Guid.NewGuid() }];
        foreach (var unknown in unknowns)
        {
            var reply = await AskAsync<OutcomeUnknown>(Store, new Put("never", "v") { Session = unknown, Number = 1 });
            Assert.Equal(FailureReason.SessionExpired, reply.Reason);
        }

        Assert.Null((await AskAsync<ValueRead>(Store, new Get("never"))).Value);
    }

    [Fact]
    public async Task Invalid_requests_are_not_applied_and_say_why()
    {
        var session = new WriteSession(Guid.NewGuid(), 1);
        (StoreRequest Request, string Why)[] invalid =
        [
            (new Put("", "v"), "key is empty"),
            (new Put("k", new byte[1536 * 1024 + 1]), "at most 1572864"),
            (new Put("k", "v") { Number = 1 }, "no session"),
            (new Put("k", "v") { Session = session }, "start at 1"),
            (new Put("k", "v") { Session = default(WriteSession), Number = 1 }, "SessionOpened"),
            (new Put("k", "v") { TimeToLive = TimeSpan.Zero }, "time to live"),
            (new Get("k") { Consistency = (ReadConsistency)9 }, "consistency"),
            (new GetRange(KeyRange.All) { Consistency = ReadConsistency.Available }, "consistency"),
            (new GetRange(new RangeQuery { Limit = -1 }), "limit"),
            (new Transact([], [Operation.Put("twice", "1"), Operation.Put("twice", "2")]), "key"),
            (new LeaseGrant(TimeSpan.FromSeconds(-1)), "time to live"),
            (new LeaseKeepAlive(0), "lease id"),
            (new Watch("k") { Options = new() { FromRevision = -1 } }, "revision"),
        ];
        foreach (var (request, why) in invalid) await RefusedAsync(Store, request, FailureReason.Invalid, why);
    }

    [Fact]
    public async Task A_range_of_the_largest_values_is_read_page_by_page_at_one_revision()
    {
        string[] keys = ["page/1", "page/2", "page/3"];
        foreach (var key in keys) await AskAsync<Written>(Store, new Put(key, new byte[1 << 20]));
        foreach (var descending in new[] { true, false })
        {
            List<string> read = [];
            var request = new GetRange(new RangeQuery { Range = KeyRange.Prefix("page/"), Descending = descending });
            while (request is not null)
            {
                var page = await AskAsync<RangePage>(Store, request);
                Assert.Equal(1 << 20, page.Items.Single().Value.Length);
                read.Add(page.Items[0].Key.ToString());
                if (!descending) await AskAsync<Written>(Store, new Put("page/4", "after the first page"));
                request = request.After(page);
            }

            Assert.Equal(descending ? keys.OrderDescending() : keys, read);
        }

        var sorted = new GetRange(new RangeQuery { Range = KeyRange.Prefix("page/"), SortBy = SortTarget.Version });
        await RefusedAsync(Store, sorted, FailureReason.ReplyTooLarge, "sorted only by key");
    }

    [Fact]
    public async Task A_transaction_runs_the_branch_that_its_conditions_choose()
    {
        var claim = new Transact([Condition.Absent("owner")], [Operation.Put("owner", "me")], [Operation.Get("owner")]);
        var won = await AskAsync<Transacted>(Store, claim);
        var lost = await AskAsync<Transacted>(Store, claim);
        Assert.Equal((true, false), (won.Succeeded, lost.Succeeded));
        var owner = lost.Outcomes.Single().Items.Single();
        Assert.Equal(("me", won.Revision, won.Uid), (owner.Text, owner.ModRevision, owner.Uid));
    }

    [Fact]
    public async Task A_lease_is_granted_renewed_read_and_revoked_with_its_keys()
    {
        var minute = TimeSpan.FromMinutes(1);
        var lease = (await AskAsync<LeaseGranted>(Store, new LeaseGrant(minute))).Lease;
        await AskAsync<Written>(Store, new Put("leased", "1") { Lease = lease });
        var again = await AskAsync<Written>(Store, new Put("leased", "2") { KeepLease = true, ReturnPrevious = true });
        Assert.Equal(("1", false), (again.Previous?.Text, again.PreviousOmitted));
        Assert.Equal(new LeaseRenewed(lease, minute), await AskAsync<LeaseRenewed>(Store, new LeaseKeepAlive(lease)));
        var info = await AskAsync<LeaseInfo>(Store, new LeaseTimeToLive(lease));
        Assert.Equal([new Key("leased")], info.Keys);
        Assert.InRange(info.Remaining, minute / 2, minute);
        await RefusedAsync(Store, new LeaseGrant(minute) { Lease = lease }, FailureReason.LeaseExists);

        await AskAsync<LeaseRevoked>(Store, new LeaseRevoke(lease));
        Assert.Null((await AskAsync<ValueRead>(Store, new Get("leased"))).Value);
        await RefusedAsync(Store, new LeaseKeepAlive(lease), FailureReason.LeaseUnknown);
        await RefusedAsync(Store, new LeaseTimeToLive(lease), FailureReason.LeaseUnknown);
        await RefusedAsync(Store, new LeaseRevoke(lease), FailureReason.LeaseUnknown);
    }

    [Fact]
    public async Task A_watch_waits_for_acknowledgements_and_loses_nothing_meanwhile()
    {
        Store.Tell(new Watch(KeyRange.Prefix("w/")) { CorrelationId = 5 }, TestActor);
        var started = await ExpectMsgAsync<WatchStarted>();
        await AskAsync<Written>(Store, new Put("w/first", "v"));
        var first = await ExpectMsgAsync<WatchEvents>();
        var watch = LastSender;
        Assert.Equal((5, started.Revision + 1), (first.CorrelationId, first.Events.Single().Revision));

        // Far more than the actor and its client buffer.
        await Task.WhenAll(Enumerable.Range(0, 600).Select(
            i => AskAsync<Written>(Store, new Put($"w/{i}", new byte[4096]))));
        // Once a later watch has seen the last write, the first must answer without having sent another batch.
        var later = CreateTestProbe();
        Store.Tell(
            new Watch(KeyRange.Prefix("w/")) { Options = new() { FromRevision = started.Revision + 601 } }, later);
        await later.ExpectMsgAsync<WatchStarted>();
        await later.ExpectMsgAsync<WatchEvents>();
        later.Reply(WatchCancel.Instance);
        watch.Tell(new Identify("watch"), TestActor);
        await ExpectMsgAsync<ActorIdentity>();

        List<long> revisions = [];
        while (revisions.Count < 600)
        {
            watch.Tell(WatchAck.Instance);
            revisions.AddRange((await ExpectMsgAsync<WatchEvents>()).Events.Select(change => change.Revision));
        }

        Assert.Equal(Enumerable.Range(2, 600).Select(i => started.Revision + i), revisions);
        await WatchAsync(watch);
        watch.Tell(WatchCancel.Instance);
        await ExpectTerminatedAsync(watch);
    }

    [Fact]
    public async Task A_watch_reports_the_largest_value_with_its_predecessor_and_ends_with_its_subscriber()
    {
        await AskAsync<Written>(Store, new Put("large", new byte[1 << 20]));
        var second = await AskAsync<Written>(Store, new Put("large", new byte[1 << 20]));
        var subscriber = CreateTestProbe();
        Store.Tell(
            new Watch("large") { Options = new() { FromRevision = second.Revision, Previous = true } }, subscriber);
        await subscriber.ExpectMsgAsync(new WatchStarted(second.Revision - 1));
        var change = (await subscriber.ExpectMsgAsync<WatchEvents>()).Events.Single();
        Assert.Equal((1 << 20, 1 << 20), (change.Item.Value.Length, change.Previous?.Value.Length));

        var watch = subscriber.LastSender;
        await WatchAsync(watch);
        Sys.Stop(subscriber);
        await ExpectTerminatedAsync(watch);
    }
}
