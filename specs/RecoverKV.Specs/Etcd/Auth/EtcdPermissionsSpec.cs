using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.Auth.SecuredEtcdNode;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd.Auth;

/// <summary>The ways around a permission that etcd once had are closed, and what the front reads beside a request needs
/// no further permission.</summary>
public sealed class EtcdPermissionsSpec(SecuredEtcdNode secured) : IClassFixture<SecuredEtcdNode>
{
    private const string WatchDenied = "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

    private EtcdClient Root => secured.Root;

    [Fact]
    public async Task Every_part_of_a_transaction_is_checked_at_any_depth_and_in_both_branches()
    {
        var user = await secured.UserAsync("txn", Both("txn/"));
        await Root.PutAsync("secret", "s");
        TxnRequest[] forbidden =
        [
            new() { Compare = { new Compare { Key = B("secret") } } },
            new() { Success = { GetOp("secret") } },
            new() { Failure = { GetOp("secret") } },
            new() { Failure = { PutOp("secret", "x") } },
            new() { Failure = { new RequestOp { RequestDeleteRange = new() { Key = B("secret") } } } },
            new() { Compare = { new Compare { Key = B("txn/"), RangeEnd = B("\0") } } },
        ];

        // Transactions that only read take another path through the front than those that write.
        foreach (var own in new[] { GetOp("txn/a"), PutOp("txn/a", "1") })
        {
            Assert.True((await user.TxnAsync(own, Nested(new() { Failure = { GetOp("txn/b") } }))).Succeeded);
            foreach (var part in forbidden)
            {
                await AssertDeniedAsync(() => user.CallAsync<TxnResponse>("etcdserverpb.KV/Txn", part));
                await AssertDeniedAsync(() => user.TxnAsync(own, Nested(part)));
                await AssertDeniedAsync(() => user.TxnAsync(own, Nested(new() { Failure = { Nested(part) } })));
            }
        }

        Assert.Equal(1, (await Root.RangeAsync(new() { Key = B("txn/a") })).Kvs.Single().Version);
    }

    [Fact]
    public async Task A_previous_value_needs_the_permission_to_read()
    {
        var user = await secured.UserAsync("previous", Write("previous/"));
        await user.PutAsync("previous/a");
        var put = new PutRequest { Key = B("previous/a"), PrevKv = true };
        var delete = new DeleteRangeRequest { Key = B("previous/a"), PrevKv = true };

        await AssertDeniedAsync(() => PutAsync(user, put));
        await AssertDeniedAsync(() => user.CallAsync<DeleteRangeResponse>("etcdserverpb.KV/DeleteRange", delete));
        await AssertDeniedAsync(() => user.TxnAsync(new RequestOp { RequestPut = put }));
        await AssertDeniedAsync(() => user.TxnAsync(new RequestOp { RequestDeleteRange = delete }));
    }

    [Fact]
    public async Task A_lease_with_the_keys_of_others_cannot_be_used_revoked_or_listed()
    {
        var user = await secured.UserAsync("lease", Both("lease/"));
        var (own, others) = (await user.GrantAsync(600), await Root.GrantAsync(600));
        await PutAsync(user, new() { Key = B("lease/own"), Lease = own });
        await PutAsync(Root, new() { Key = B("leased"), Lease = others });
        var put = new PutRequest { Key = B("lease/a"), Lease = others };

        await AssertDeniedAsync(() => PutAsync(user, put));
        await AssertDeniedAsync(
            () => user.TxnAsync(Nested(new() { Success = { new RequestOp { RequestPut = put } } })));
        await AssertDeniedAsync(() => user.CallAsync<LeaseRevokeResponse>(
            "etcdserverpb.Lease/LeaseRevoke", new LeaseRevokeRequest { ID = others }));
        await AssertDeniedAsync(() => TimeToLiveAsync(user, others, keys: true));

        Assert.Equal(600, (await TimeToLiveAsync(user, others, keys: false)).GrantedTTL);
        Assert.Equal([B("lease/own")], (await TimeToLiveAsync(user, own, keys: true)).Keys);
        var listed = await user.CallAsync<LeaseLeasesResponse>(
            "etcdserverpb.Lease/LeaseLeases", new LeaseLeasesRequest());
        Assert.Contains(listed.Leases, lease => lease.ID == own);
        Assert.DoesNotContain(listed.Leases, lease => lease.ID == others);
    }

    [Fact]
    public async Task The_permission_to_one_key_does_not_cover_the_keys_from_it_on()
    {
        var user = await secured.UserAsync("one", new RecoverKV.Client.Permission(default, KeyRange.Only("one")));
        using var stream = user.Stream<WatchResponse>("etcdserverpb.Watch/Watch");

        var refused = await stream.AskAsync(WatchOf("one", B("\0")));
        var created = await stream.AskAsync(WatchOf("one", ByteString.Empty));

        Assert.Equal(
            (-1, true, true, WatchDenied), (refused.WatchId, refused.Created, refused.Canceled, refused.CancelReason));
        Assert.Equal((true, false), (created.Created, created.Canceled));
        await AssertDeniedAsync(() => user.RangeAsync(new() { Key = B("one"), RangeEnd = B("\0"), CountOnly = true }));
        await AssertDeniedAsync(() => user.RangeAsync(new() { Key = B("two"), Revision = long.MaxValue }));
    }

    [Fact]
    public async Task A_revoked_permission_ends_its_watch_and_no_other()
    {
        var user = await secured.UserAsync("watch", Read("kept/"), Read("lost/"));
        using var stream = user.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        var lost = await stream.AskAsync(WatchOf("lost/", EndOf("lost/")));
        var kept = await stream.AskAsync(WatchOf("kept/", EndOf("kept/")));

        await secured.RevokeAsync("watch", Read("lost/"));
        await Root.PutAsync("lost/a");
        var end = await stream.NextAsync();
        await Root.PutAsync("kept/a");

        Assert.Equal((lost.WatchId, true, WatchDenied), (end.WatchId, end.Canceled, end.CancelReason));
        Assert.Empty(end.Events);
        Assert.Equal(kept.WatchId, (await stream.NextAsync()).WatchId);
    }

    [Fact]
    public async Task A_response_that_is_completed_from_the_history_needs_no_further_permission()
    {
        var user = await secured.UserAsync("large", Both("large/"), Write("blind/"));
        foreach (var key in "abc") await user.PutAsync($"large/{key}", new string(key, 1 << 20));
        await user.PutAsync("blind/a");

        var response = await user.TxnAsync(
            PutOp("blind/b", "1"), new() { RequestDeleteRange = new() { Key = B("blind/a") } },
            new() { RequestDeleteRange = new() { Key = B("large/"), RangeEnd = EndOf("large/"), PrevKv = true } });

        Assert.Null(response.Responses[0].ResponsePut.PrevKv);
        var blind = response.Responses[1].ResponseDeleteRange;
        Assert.Equal((1, 0), (blind.Deleted, blind.PrevKvs.Count));
        Assert.Equal(3, response.Responses[2].ResponseDeleteRange.PrevKvs.Count);
    }

    [Fact]
    public async Task The_count_of_a_page_does_not_depend_on_earlier_pages_that_the_user_may_not_read()
    {
        var user = await secured.UserAsync("pages", Read("pages/"), Read("pages/b"));
        var keys = Enumerable.Range(0, 2200).Select(i => PutOp($"pages/{(i < 1100 ? 'a' : 'b')}{i}", ""));
        foreach (var chunk in keys.Chunk(128)) await Root.TxnAsync(chunk);
        var first = new RangeRequest { Key = B("pages/a"), RangeEnd = B("pages/c"), Limit = 1 };
        var page = await user.RangeAsync(first);
        first.Revision = page.Header.Revision;

        await secured.RevokeAsync("pages", Read("pages/"));

        Assert.Equal(2200, page.Count);
        Assert.Equal(1100, (await user.RangeAsync(new(first) { Key = B("pages/b") })).Count);
        await AssertDeniedAsync(() => user.RangeAsync(first));
    }

    [Fact]
    public async Task The_keys_of_a_large_lease_are_found_without_the_permission_to_read_all_keys()
    {
        var user = await secured.UserAsync("many", Both("many/"));
        var lease = await user.GrantAsync(600);
        for (var i = 0; i < 40; i++)
            await PutAsync(user, new() { Key = B($"many/{i}".PadRight(60_000)), Lease = lease });

        Assert.Equal(40, (await TimeToLiveAsync(user, lease, keys: true)).Keys.Count);
    }

    [Fact]
    public async Task A_user_that_only_writes_gets_the_errors_of_its_puts()
    {
        var user = await secured.UserAsync("blind", Write("only/"));
        var lease = await user.GrantAsync(600);
        await PutAsync(user, new() { Key = B("only/a"), Lease = lease });

        Assert.Equal(
            (StatusCode.InvalidArgument, "etcdserver: key not found"),
            await ErrorAsync(() => PutAsync(user, new() { Key = B("only/b"), Lease = lease, IgnoreValue = true })));
        using var renewals = user.Stream<LeaseKeepAliveResponse>("etcdserverpb.Lease/LeaseKeepAlive");
        Assert.Equal(600, (await renewals.AskAsync(new LeaseKeepAliveRequest { ID = lease })).TTL);
    }

    [Fact]
    public async Task A_lock_needs_only_the_permission_to_its_prefix()
    {
        var (first, second) = (await secured.UserAsync("l1", Both("l/")), await secured.UserAsync("l2", Both("l/")));
        var held = await first.CallAsync<LockResponse>("v3lockpb.Lock/Lock", new LockRequest { Name = B("l") });
        var waiting = second.CallAsync<LockResponse>("v3lockpb.Lock/Lock", new LockRequest { Name = B("l") });
        await Poll.UntilAsync(
            () => Root.RangeAsync(new() { Key = B("l/"), RangeEnd = EndOf("l/") }),
            keys => keys.Count >= 2 || waiting.IsCompleted);
        Assert.False(waiting.IsCompleted);

        await first.CallAsync<UnlockResponse>("v3lockpb.Lock/Unlock", new UnlockRequest { Key = held.Key });

        Assert.NotEqual(held.Key, (await waiting).Key);
    }

    [Fact]
    public async Task An_observer_is_refused_once_its_permission_is_revoked()
    {
        var user = await secured.UserAsync("observer", Read("vote/"));
        await Root.CallAsync<CampaignResponse>(
            "v3electionpb.Election/Campaign", new CampaignRequest { Name = B("vote"), Value = B("one") });
        using var stream = user.Stream<LeaderResponse>("v3electionpb.Election/Observe");
        Assert.Equal(B("one"), (await stream.AskAsync(new LeaderRequest { Name = B("vote") })).Kv.Value);

        await secured.RevokeAsync("observer", Read("vote/"));

        await AssertDeniedAsync(stream.NextAsync);
    }

    private static RequestOp GetOp(string key) => new() { RequestRange = new() { Key = B(key) } };

    private static RequestOp Nested(TxnRequest transaction) => new() { RequestTxn = transaction };

    private static WatchRequest WatchOf(string key, ByteString end) =>
        new() { CreateRequest = new() { Key = B(key), RangeEnd = end } };

    private static Task<PutResponse> PutAsync(EtcdClient client, PutRequest put) =>
        client.CallAsync<PutResponse>("etcdserverpb.KV/Put", put);

    private static Task<LeaseTimeToLiveResponse> TimeToLiveAsync(EtcdClient client, long lease, bool keys) =>
        client.CallAsync<LeaseTimeToLiveResponse>(
            "etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = lease, Keys = keys });
}
