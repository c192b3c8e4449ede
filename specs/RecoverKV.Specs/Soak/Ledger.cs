using RecoverKV.Client;
using RecoverKV.Specs.Etcd;

namespace RecoverKV.Specs.Soak;

/// <summary>A native client that stays for the whole run. It holds a lease, and overwrites a ring of keys. Each write
/// expects the previous one of its key, so a write that is lost or applied twice fails the next.</summary>
internal sealed class Ledger(SoakCluster cluster, string space, RecoverKvClient client, Lease lease, int valueBytes)
    : IAsyncDisposable
{
    private readonly (long Uid, byte[] Value)[] _acknowledged = new (long, byte[])[64];

    public static async Task<Ledger> OpenAsync(SoakCluster cluster, string space, int valueBytes)
    {
        var client = await cluster.ConnectAsync(space);
        return new Ledger(cluster, space, client, await client.GrantLeaseAsync(TimeSpan.FromSeconds(30)), valueBytes);
    }

    public async Task WriteAsync(int round)
    {
        // Random bytes cannot be compressed.
        var (slot, value) = (round % _acknowledged.Length, new byte[valueBytes]);
        new Random(round).NextBytes(value);
        var result = await client.CompareAndSetAsync($"ledger/{slot}", value, _acknowledged[slot].Uid);
        Assert.True(result.Applied, $"ledger/{slot} in {space} is not the write {_acknowledged[slot].Uid}");
        _acknowledged[slot] = (result.Uid, value);
    }

    /// <summary>Checks that the lease is alive, and that every node has the last write of each key.</summary>
    public async Task VerifyAsync()
    {
        Assert.NotNull(await client.GetLeaseAsync(lease.Id));
        foreach (var node in cluster.Nodes.Index())
        {
            using var etcd = cluster.Etcd(space, node.Index);
            foreach (var (slot, write) in _acknowledged.Index())
            {
                var read = await etcd.RangeAsync(new() { Key = EtcdClient.B($"ledger/{slot}") });
                Assert.Equal(write.Value, Assert.Single(read.Kvs).Value.ToByteArray());
            }
        }
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();
}
