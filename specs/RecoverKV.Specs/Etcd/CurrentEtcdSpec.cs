using System.Net;
using Google.Protobuf;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Coordination;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>What newer clients of etcd rely on, and locks that native clients share with them.</summary>
public sealed class CurrentEtcdSpec(SharedEtcdNode shared) : IClassFixture<SharedEtcdNode>
{
    private const string RangeStream = "etcdserverpb.KV/RangeStream";

    private EtcdClient Etcd => shared.Node.Client;

    [Fact]
    public async Task The_parts_of_a_RangeStream_add_up_to_the_range_at_its_start()
    {
        foreach (var keys in Enumerable.Range(0, 1000).Chunk(100))
            await Etcd.TxnAsync(keys.Select(i => PutOp($"s/{i}", new string('v', 5000))));
        var past = (await Etcd.StatusAsync()).Header.Revision - 3;
        RangeRequest[] requests =
        [
            new(), new() { Limit = 256 }, new() { Limit = 999 }, new() { Limit = 1000 }, new() { KeysOnly = true },
            new() { CountOnly = true }, new() { Revision = past, Limit = 300, Serializable = true },
        ];
        foreach (var request in requests)
        {
            (request.Key, request.RangeEnd) = (B("s/"), EndOf("s/"));
            var expected = await Etcd.RangeAsync(request);
            using var call = Etcd.Stream<RangeStreamResponse>(RangeStream);
            var merged = (await call.AskAsync(request)).RangeResponse;
            Assert.InRange(merged.Kvs.Count, 0, 256);
            await Etcd.PutAsync("s/999", $"{request}");
            while (merged.Header is null) merged.MergeFrom((await call.NextAsync()).RangeResponse);

            Assert.Equal(expected, merged);
        }
    }

    [Theory]
    [InlineData("\"sort_order\": 2", StatusCode.Unimplemented)]
    [InlineData("\"sort_target\": 3", StatusCode.Unimplemented)]
    [InlineData("\"min_mod_revision\": 1", StatusCode.Unimplemented)]
    [InlineData("\"revision\": 99999", StatusCode.OutOfRange)]
    public async Task RangeStream_refuses(string field, StatusCode code)
    {
        using var call = Etcd.Stream<RangeStreamResponse>(RangeStream);
        var request = JsonParser.Default.Parse<RangeRequest>($"{{\"key\": \"aw==\", {field}}}");

        Assert.Equal(code, (await Assert.ThrowsAsync<RpcException>(() => call.AskAsync(request))).StatusCode);
    }

    [Fact]
    public async Task Requests_in_gzip_are_accepted_within_the_size_limit()
    {
        var gzip = Etcd.With("gzip", "grpc-internal-encoding-request");

        await gzip.PutAsync("packed", new string('v', 1_000_000));
        var error = await Assert.ThrowsAsync<RpcException>(() => gzip.PutAsync("packed", new string('v', 30_000_000)));

        Assert.Equal(StatusCode.ResourceExhausted, error.StatusCode);
        Assert.Equal(1_000_000, (await gzip.RangeAsync(new() { Key = B("packed") })).Kvs[0].Value.Length);
    }

    [Fact]
    public async Task Health_checks_can_be_named_listed_and_excluded()
    {
        Assert.Equal("ok\n", await Etcd.Http.GetStringAsync("/readyz/linearizable_read"));
        Assert.Equal("ok\n", await Etcd.Http.GetStringAsync("/livez/serializable_read"));
        Assert.Equal(
            "[+]data_corruption ok\n[+]serializable_read ok\nok\n",
            await Etcd.Http.GetStringAsync("/readyz?verbose&exclude=linearizable_read&exclude=non_learner"));
        Assert.Equal(HttpStatusCode.NotFound, (await Etcd.Http.GetAsync("/livez/linearizable_read")).StatusCode);
    }

    [Fact]
    public async Task A_quiet_watch_learns_where_to_resume_when_its_node_stops()
    {
        var node = await EtcdNode.StartAsync("history.keep-time = 4s");
        using var etcd = new EtcdClient(node.Own.Settings.Etcd.Port);
        using var watch = etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        long revision;
        Task<WatchResponse> next;
        await using (node)
        {
            await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = B("quiet") } });
            await watch.RequestStream.CompleteAsync();
            (next, revision) = (watch.NextAsync(), await etcd.PutAsync("other"));
            await Poll.UntilAsync(
                () => Record.ExceptionAsync(() => etcd.RangeAsync(new() { Key = B("k"), Revision = revision - 1 })),
                failure => failure is RpcException { StatusCode: StatusCode.OutOfRange });
            Assert.False(next.IsCompleted);
        }

        Assert.Equal(revision, (await next).Header.Revision);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0x7ab1234)]
    public async Task Locks_and_elections_exclude_each_other_across_the_APIs(long id)
    {
        var (name, atOnce) = ($"job{id}", new LockOptions { Wait = TimeSpan.Zero });
        await using var native = await RecoverKvClient.ConnectAsync([shared.Node.Address]);
        var lease = await Etcd.CallAsync<LeaseGrantResponse>(
            "etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = id, TTL = 600 });
        var held = await native.LockAsync(name);
        var campaign = Etcd.CallAsync<CampaignResponse>(
            "v3electionpb.Election/Campaign", new CampaignRequest { Name = B(name), Lease = lease.ID });
        await Assert.ThrowsAsync<TimeoutException>(() => campaign.WaitAsync(TimeSpan.FromMilliseconds(300)));

        await held.DisposeAsync();
        var key = (await campaign).Leader.Key;

        await Assert.ThrowsAsync<TakenException>(() => native.LockAsync(name, atOnce));
        await Assert.ThrowsAsync<TakenException>(() => native.CampaignAsync(name, "me", atOnce));
        // Native clients of 0.3.0 recognize only this form.
        Assert.Matches("/[0-9a-f]{16}$", id == 0 ? key.ToStringUtf8() : held.Key);
        var waiting = native.LockAsync(name);
        await Etcd.CallAsync<UnlockResponse>("v3lockpb.Lock/Unlock", new UnlockRequest { Key = key });
        await (await waiting).DisposeAsync();
    }
}
