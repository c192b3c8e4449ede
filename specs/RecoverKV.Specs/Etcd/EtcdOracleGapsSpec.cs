using Grpc.Core;
using RecoverKV.Server.Etcd.Api;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>What the differential run cannot check, because its etcd is older than 3.6 or RecoverKV differs on purpose.
/// </summary>
public sealed class EtcdOracleGapsSpec(SharedEtcdNode shared) : IClassFixture<SharedEtcdNode>
{
    private readonly EtcdClient _etcd = shared.Node.Client;

    [Fact]
    public async Task A_watch_from_the_compacted_revision_gets_its_deletions_and_previous_versions()
    {
        await _etcd.TxnAsync(PutOp("edge/a", "old a"), PutOp("edge/b", "old b"));
        var revision = (await _etcd.TxnAsync(
            new() { RequestDeleteRange = new() { Key = B("edge/a") } }, PutOp("edge/b", "new b"))).Header.Revision;
        await _etcd.CallAsync<CompactionResponse>(
            "etcdserverpb.KV/Compact", new CompactionRequest { Revision = revision, Physical = true });

        using var stream = _etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        await stream.AskAsync(new WatchRequest
        {
            CreateRequest =
                new() { Key = B("edge/"), RangeEnd = EndOf("edge/"), StartRevision = revision, PrevKv = true },
        });
        Assert.Equal(
            [(Event.Types.EventType.Delete, revision, B("old a")), (Event.Types.EventType.Put, revision, B("old b"))],
            (await stream.NextAsync()).Events.Select(e => (e.Type, e.Kv.ModRevision, e.PrevKv.Value)));
    }

    [Fact]
    public async Task Any_positive_lease_id_can_be_granted_and_no_negative_one()
    {
        Task<LeaseGrantResponse> GrantAsync(long id) => _etcd.CallAsync<LeaseGrantResponse>(
            "etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = id, TTL = 60 });
        Task PutAsync(long lease) =>
            _etcd.CallAsync<PutResponse>("etcdserverpb.KV/Put", new PutRequest { Key = B("leased"), Lease = lease });

        await PutAsync((await GrantAsync(long.MaxValue)).ID);
        Assert.Equal(long.MaxValue, (await _etcd.RangeAsync(new() { Key = B("leased") })).Kvs[0].Lease);
        Assert.Equal(
            StatusCode.InvalidArgument, (await Assert.ThrowsAsync<RpcException>(() => GrantAsync(-4))).StatusCode);
        Assert.Equal(StatusCode.NotFound, (await Assert.ThrowsAsync<RpcException>(() => PutAsync(-4))).StatusCode);
    }

    [Fact]
    public async Task A_transaction_must_not_put_a_key_that_its_deletion_without_an_end_covers()
    {
        var delete = new RequestOp { RequestDeleteRange = new() { Key = B("zz"), RangeEnd = B("\0") } };
        var refused = await Assert.ThrowsAsync<RpcException>(() => _etcd.TxnAsync(delete, PutOp("zzz", "v")));
        Assert.Equal("etcdserver: duplicate key given in txn request", refused.Status.Detail);
    }
}
