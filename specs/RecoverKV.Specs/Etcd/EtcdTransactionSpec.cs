using Grpc.Core;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>Transactions that a native one would refuse, or would refuse for another reason.</summary>
public sealed class EtcdTransactionSpec(SharedEtcdNode shared) : IClassFixture<SharedEtcdNode>
{
    private readonly EtcdClient _etcd = shared.Node.Client;

    [Fact]
    public async Task Of_two_errors_the_first_in_order_is_reported()
    {
        var future = new RequestOp { RequestRange = new() { Key = B("a"), Revision = long.MaxValue } };
        var nested = new RequestOp { RequestTxn = new() { Success = { future } } };
        var noLease = new RequestOp { RequestPut = new() { Key = B("b"), Lease = 12345678 } };
        var noKey = new RequestOp { RequestPut = new() { Key = B("c"), IgnoreValue = true } };
        async Task<string> ErrorAsync(params RequestOp[] operations) =>
            (await Assert.ThrowsAsync<RpcException>(() => _etcd.TxnAsync(operations))).Status.Detail;

        Assert.EndsWith("future revision", await ErrorAsync(PutOp("unwritten", "v"), future, noLease));
        Assert.EndsWith("future revision", await ErrorAsync(nested, noKey));
        Assert.EndsWith("lease not found", await ErrorAsync(noLease, future));
        Assert.EndsWith("key not found", await ErrorAsync(noKey, nested, noLease));
        Assert.Empty((await _etcd.RangeAsync(new() { Key = B("unwritten") })).Kvs);
    }

    [Fact]
    public async Task A_transaction_that_writes_can_compare_and_sort_any_number_of_keys()
    {
        const int keys = 100_100;
        await Task.WhenAll(Enumerable.Range(0, keys).Chunk(125).Chunk(100).Select(async transactions =>
        {
            foreach (var its in transactions) await _etcd.TxnAsync(its.Select(i => PutOp($"many/{i:D6}", "v")));
        }));
        var newest = new RangeRequest
        {
            Key = B("many/"),
            RangeEnd = EndOf("many/"),
            Limit = 1,
            SortTarget = RangeRequest.Types.SortTarget.Mod,
            SortOrder = RangeRequest.Types.SortOrder.Descend,
        };
        var request = new TxnRequest
        {
            Compare = { new Compare { Key = B("many/"), RangeEnd = EndOf("many/"), Version = 1 } },
            Success = { PutOp($"many/{keys - 1}", "changed"), new RequestOp { RequestRange = newest } },
            Failure = { PutOp("else", "v") },
        };

        var first = await _etcd.CallAsync<TxnResponse>("etcdserverpb.KV/Txn", request);
        var second = await _etcd.CallAsync<TxnResponse>("etcdserverpb.KV/Txn", request);

        Assert.Equal((true, false), (first.Succeeded, second.Succeeded));
        var range = first.Responses[1].ResponseRange;
        Assert.Equal((keys, true, "changed"), (range.Count, range.More, range.Kvs.Single().Value.ToStringUtf8()));
        Assert.Equal(first.Header.Revision + 1, second.Header.Revision);
    }

    [Fact]
    public async Task A_deletion_that_exceeds_the_key_history_returns_its_previous_values()
    {
        await using var node = await EtcdNode.StartAsync("history.keep-bytes = 4MiB");
        var value = new string('x', 800);
        await Task.WhenAll(Enumerable.Range(0, 40_000).Chunk(125).Select(
            keys => node.Client.TxnAsync(keys.Select(i => PutOp($"gone/{i}", value)))));

        var deleted = await node.Client.CallAsync<DeleteRangeResponse>(
            "etcdserverpb.KV/DeleteRange",
            new DeleteRangeRequest { Key = B("gone/"), RangeEnd = EndOf("gone/"), PrevKv = true });

        Assert.Equal(40_000, deleted.PrevKvs.Count(item => item.Value.Length == value.Length));
    }

    [Fact]
    public async Task A_new_cluster_accepts_requests_of_one_and_a_half_mebibytes()
    {
        var (key, half) = (new string('k', 60_000), new string('x', 780_000));
        await _etcd.PutAsync(key, new string('x', 1_500_000));
        await _etcd.TxnAsync(PutOp("half/1", half), PutOp("half/2", half));

        Assert.Equal(1_500_000, (await _etcd.RangeAsync(new() { Key = B(key) })).Kvs.Single().Value.Length);
        Assert.Equal(2, (await _etcd.RangeAsync(new() { Key = B("half/"), RangeEnd = EndOf("half/") })).Count);
    }
}
