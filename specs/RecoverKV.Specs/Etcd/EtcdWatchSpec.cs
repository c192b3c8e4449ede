using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>
/// etcd's streams, locks and elections: the order and the form of responses that its clients rely on.
/// </summary>
public sealed class EtcdWatchSpec(SharedEtcdNode shared) : IClassFixture<SharedEtcdNode>
{
    private readonly EtcdClient _etcd = shared.Node.Client;

    private static WatchRequest Create(string prefix, Action<WatchCreateRequest>? more = null)
    {
        var create = new WatchCreateRequest { Key = B(prefix), RangeEnd = EndOf(prefix) };
        more?.Invoke(create);
        return new WatchRequest { CreateRequest = create };
    }

    private AsyncDuplexStreamingCall<IMessage, WatchResponse> Watch() =>
        _etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");

    [Fact]
    public async Task Ids_count_from_zero_and_a_refused_watch_leaves_the_stream_open()
    {
        using var stream = Watch();
        Assert.Equal(0, (await stream.AskAsync(Create("ids/"))).WatchId);
        Assert.Equal(1, (await stream.AskAsync(Create("ids/", w => w.WatchId = 1))).WatchId);
        foreach (var bad in new Action<WatchCreateRequest>[]
            { w => w.WatchId = 1, w => w.StartRevision = -1, w => w.RangeEnd = B("a") })
        {
            var refused = await stream.AskAsync(Create("ids/", bad));
            Assert.Equal((-1, true, true), (refused.WatchId, refused.Created, refused.Canceled));
            Assert.NotEmpty(refused.CancelReason);
        }

        Assert.Equal(2, (await stream.AskAsync(Create("ids/"))).WatchId);
        await stream.RequestStream.WriteAsync(new WatchRequest { CancelRequest = new() { WatchId = 77 } });
        var canceled = await stream.AskAsync(new WatchRequest { CancelRequest = new() { WatchId = 1 } });
        Assert.Equal((1, true), (canceled.WatchId, canceled.Canceled));

        // The other two outlive the client's half of the stream.
        await stream.RequestStream.CompleteAsync();
        await _etcd.PutAsync("ids/k");
        Assert.Equal([0, 2], new[] { (await stream.NextAsync()).WatchId, (await stream.NextAsync()).WatchId }.Order());
    }

    [Fact]
    public async Task A_backlog_arrives_in_responses_that_end_with_a_revision_and_name_it()
    {
        var (value, first) = (B(new string('x', 3000)), 0L);
        for (var i = 0; i < 20; i++)
        {
            var puts = Enumerable.Range(0, i % 8 + 1)
                .Select(key => new RequestOp { RequestPut = new() { Key = B($"backlog/{key}"), Value = value } });
            var done = await _etcd.CallAsync<TxnResponse>("etcdserverpb.KV/Txn", new TxnRequest { Success = { puts } });
            if (i == 0) first = done.Header.Revision;
        }

        using var stream = Watch();
        await stream.AskAsync(Create("backlog/", w => w.StartRevision = first));
        for (var next = first; next < first + 20;)
        {
            var response = await stream.NextAsync();
            foreach (var revision in response.Events.GroupBy(change => change.Kv.ModRevision))
                Assert.Equal((next, (int)(next++ - first) % 8 + 1), (revision.Key, revision.Count()));
            Assert.Equal((next - 1, false), (response.Header.Revision, response.Fragment));
        }
    }

    [Fact]
    public async Task A_compacted_start_is_created_and_then_canceled_with_the_compact_revision()
    {
        var first = await _etcd.PutAsync("compacted/k");
        var second = await _etcd.PutAsync("compacted/k");
        await _etcd.CallAsync<CompactionResponse>(
            "etcdserverpb.KV/Compact", new CompactionRequest { Revision = second });
        using var stream = Watch();
        var created = await stream.AskAsync(Create("compacted/", w => w.StartRevision = first));
        Assert.Equal((true, false), (created.Created, created.Canceled));
        var canceled = await stream.NextAsync();
        Assert.Equal((true, second, 0), (canceled.Canceled, canceled.CompactRevision, canceled.Events.Count));
    }

    [Fact]
    public async Task Progress_follows_the_events_before_it_and_is_reported_when_nothing_has_changed()
    {
        var first = await _etcd.PutAsync("progress/k");
        var last = await _etcd.PutAsync("elsewhere");
        using var stream = Watch();
        await stream.AskAsync(Create("progress/", w => w.StartRevision = first));
        var progress = new WatchRequest { ProgressRequest = new() };
        Assert.Equal(first, Assert.Single((await stream.AskAsync(progress)).Events).Kv.ModRevision);
        Assert.Equal((-1, last), await stream.NextAsync() is var one ? (one.WatchId, one.Header.Revision) : default);
        Assert.Equal(
            (-1, last), await stream.AskAsync(progress) is var two ? (two.WatchId, two.Header.Revision) : default);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_large_revision_is_one_response_unless_fragments_were_asked_for(bool fragment)
    {
        var prefix = $"large-{fragment}/";
        for (var i = 0; i < 6; i++) await _etcd.PutAsync($"{prefix}{i}", new string('x', 900_000));
        using var stream = Watch();
        await stream.AskAsync(Create(prefix, w => (w.PrevKv, w.Fragment) = (true, fragment)));
        await _etcd.TxnAsync(
            new RequestOp { RequestDeleteRange = new() { Key = B(prefix), RangeEnd = EndOf(prefix) } });
        List<WatchResponse> responses = [await stream.NextAsync()];
        while (responses[^1].Fragment) responses.Add(await stream.NextAsync());
        Assert.Equal(fragment ? [2, 2, 2] : [6], responses.Select(response => response.Events.Count));
    }

    [Fact]
    public async Task A_client_that_does_not_read_holds_nobody_up_and_misses_nothing()
    {
        using var stream = Watch();
        await stream.AskAsync(Create("slow/"));
        var revisions = new List<long>();
        for (var i = 0; i < 200; i++) revisions.Add(await _etcd.PutAsync("slow/k", new string('x', 100_000)));
        var seen = new List<long>();
        while (seen.Count < revisions.Count)
            seen.AddRange((await stream.NextAsync()).Events.Select(e => e.Kv.ModRevision));
        Assert.Equal(revisions, seen);
    }

    [Fact]
    public async Task Keep_alives_are_answered_in_order_and_with_zero_for_a_lease_that_is_gone()
    {
        long[] leases = [await _etcd.GrantAsync(60), 987_654_321, await _etcd.GrantAsync(30)];
        using var stream = _etcd.Stream<LeaseKeepAliveResponse>("etcdserverpb.Lease/LeaseKeepAlive");
        foreach (var lease in leases) await stream.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease });
        foreach (var (lease, seconds) in leases.Zip<long, long, (long, long)>([60, 0, 30], (id, ttl) => (id, ttl)))
            Assert.Equal((lease, seconds), await stream.NextAsync() is var got ? (got.ID, got.TTL) : default);
    }

    [Fact]
    public async Task A_lock_passes_to_the_next_contender_when_it_is_released()
    {
        async Task<LockResponse> LockAsync() => await _etcd.CallAsync<LockResponse>(
            "v3lockpb.Lock/Lock", new LockRequest { Name = B("lock"), Lease = await _etcd.GrantAsync(60) });
        var first = await LockAsync();
        using var stream = Watch();
        await stream.AskAsync(Create("lock/"));
        var waiting = LockAsync();
        await stream.NextAsync();
        var released = await _etcd.CallAsync<UnlockResponse>(
            "v3lockpb.Lock/Unlock", new UnlockRequest { Key = first.Key });
        Assert.InRange((await waiting).Header.Revision, released.Header.Revision, long.MaxValue);
    }

    [Fact]
    public async Task An_observer_sees_each_leader_and_each_proclaimed_value()
    {
        const string service = "v3electionpb.Election";
        async Task<LeaderKey> CampaignAsync(string value) => (await _etcd.CallAsync<CampaignResponse>(
            $"{service}/Campaign",
            new CampaignRequest { Name = B("vote"), Lease = await _etcd.GrantAsync(60), Value = B(value) })).Leader;
        Task ProclaimAsync(LeaderKey leader) => _etcd.CallAsync<ProclaimResponse>(
            $"{service}/Proclaim", new ProclaimRequest { Leader = leader, Value = B("news") });

        var first = await CampaignAsync("first");
        using var observer = _etcd.Stream<LeaderResponse>($"{service}/Observe");
        Assert.Equal(B("first"), (await observer.AskAsync(new LeaderRequest { Name = B("vote") })).Kv.Value);
        var second = CampaignAsync("second");
        await ProclaimAsync(first);
        await _etcd.CallAsync<ResignResponse>($"{service}/Resign", new ResignRequest { Leader = first });
        Assert.Equal(B("news"), (await observer.NextAsync()).Kv.Value);
        Assert.Equal((await second).Key, (await observer.NextAsync()).Kv.Key);
        var refused = await Assert.ThrowsAsync<RpcException>(() => ProclaimAsync(first));
        Assert.Equal("election: not leader", refused.Status.Detail);
    }

    [Fact]
    public async Task An_observer_follows_the_queue_in_its_order_and_skips_who_left_it()
    {
        await _etcd.PutAsync("queue/c");
        using var observer = _etcd.Stream<LeaderResponse>("v3electionpb.Election/Observe");
        Assert.Equal(B("queue/c"), (await observer.AskAsync(new LeaderRequest { Name = B("queue") })).Kv.Key);
        Task DeleteAsync(string key) => _etcd.CallAsync<DeleteRangeResponse>(
            "etcdserverpb.KV/DeleteRange", new DeleteRangeRequest { Key = B(key) });

        foreach (var key in "b left a b".Split(' ')) await _etcd.PutAsync($"queue/{key}");
        foreach (var key in "left c b a".Split(' ')) await DeleteAsync($"queue/{key}");
        await _etcd.PutAsync("queue/last");

        foreach (var key in "b a last".Split(' '))
            Assert.Equal(B($"queue/{key}"), (await observer.NextAsync()).Kv.Key);
    }
}
