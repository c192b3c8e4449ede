using RecoverKV.Client;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Soak;

/// <summary>Clients that connect, put a new key with a lease, watch it, renew the lease and leave. Every second one
/// revokes its lease, and the others leave it to expire. No call may fail, even during a restart.</summary>
internal sealed class Visitors(SoakCluster cluster, string space)
{
    private const int LeaseSeconds = 15;

    // Each visitor checks that the key of the visitor this many rounds before it is gone.
    private const int RoundsToExpire = 15;

    public async Task NativeAsync(int round)
    {
        var key = $"native/{round}";
        await using var client = await cluster.ConnectAsync(space);
        var lease = await client.GrantLeaseAsync(TimeSpan.FromSeconds(LeaseSeconds), keepAlive: false);
        var revision = (await client.PutAsync(key, "v", new PutOptions { Lease = lease.Id })).Revision;
        using var timeout = new CancellationTokenSource(Poll.Limit);
        var watch = client.WatchAsync(KeyRange.Only(key), new() { FromRevision = revision }, timeout.Token);
        Assert.Equal(revision, (await watch.FirstAsync()).Revision);
        Assert.NotNull(await client.KeepAliveAsync(lease.Id));
        if (round % 2 == 0) await client.RevokeLeaseAsync(lease.Id);
        await Poll.UntilAsync(() => client.GetAsync($"native/{round - RoundsToExpire}"), old => !old.Exists);
    }

    /// <summary>Visits a node that stays up. Those that leave their lease also leave their watch open.</summary>
    public async Task EtcdAsync(int round)
    {
        var key = B($"etcd/{round}");
        using var etcd = cluster.Etcd(space, SoakCluster.Steady[round / 2 % 2]);
        using var watch = etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        var created = await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = key } });
        var lease = await etcd.GrantAsync(LeaseSeconds);
        var put = await etcd.CallAsync<PutResponse>("etcdserverpb.KV/Put", new PutRequest { Key = key, Lease = lease });
        Assert.Equal(put.Header.Revision, Assert.Single((await watch.NextAsync()).Events).Kv.ModRevision);
        using var renewals = etcd.Stream<LeaseKeepAliveResponse>("etcdserverpb.Lease/LeaseKeepAlive");
        Assert.Equal(LeaseSeconds, (await renewals.AskAsync(new LeaseKeepAliveRequest { ID = lease })).TTL);
        if (round % 2 == 0)
        {
            var cancel = new WatchRequest { CancelRequest = new() { WatchId = created.WatchId } };
            Assert.True((await watch.AskAsync(cancel)).Canceled);
            await etcd.CallAsync<LeaseRevokeResponse>(
                "etcdserverpb.Lease/LeaseRevoke", new LeaseRevokeRequest { ID = lease });
        }

        await Poll.UntilAsync(
            () => etcd.RangeAsync(new() { Key = B($"etcd/{round - RoundsToExpire}") }), old => old.Count == 0);
    }
}
