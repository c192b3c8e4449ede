using Grpc.Core;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd.Migration;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

public sealed class OverQuotaSpec
{
    // The deleted values are in the key history, where watchers would otherwise have 10 s for them. A write fails
    // after waiting that long.
    [Fact]
    public async Task A_node_over_its_quota_refuses_puts_and_takes_them_right_after_a_large_deletion()
    {
        using var folder = new TemporaryFolder();
        await using (var filled = await DirectoryNode.StartAsync(folder.Path))
            for (var i = 0; i < 40; i++) await filled.Client.PutAsync($"k/{i}", new string('v', 1 << 20));
        await using var node = await DirectoryNode.StartAsync(folder.Path, "quota.memory = 16MiB");

        var refusal = await Assert.ThrowsAsync<RpcException>(() => node.Client.PutAsync("new"));
        Assert.Equal(EtcdErrors.NoSpace.Status, refusal.Status);
        await node.Client.CallAsync<DeleteRangeResponse>(
            "etcdserverpb.KV/DeleteRange", new DeleteRangeRequest { Key = B("k/"), RangeEnd = EndOf("k/") });

        await node.Client.PutAsync("new");
        Assert.Single((await DirectoryNode.AllAsync(node.Client)).Kvs);
    }
}
