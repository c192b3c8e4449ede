using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Release;

/// <summary>A client of etcd's API that writes, reads and watches one new key at one node, and renews a lease. It never
/// repeats a call, and ends at its first failed call or wrong result.</summary>
internal sealed class EtcdApplication
{
    private const int RoundsOfProgress = 20, LeaseSeconds = 10;

    private readonly Task _work;
    private volatile int _rounds;
    private volatile bool _isFinishing;

    public EtcdApplication(int port) => _work = WorkAsync(port, $"etcd/{Guid.NewGuid():N}");

    /// <summary>Waits until it has written, read and watched more versions of its key.</summary>
    public async Task ProgressAsync()
    {
        var goal = _rounds + RoundsOfProgress;
        await Poll.UntilAsync(() => Task.FromResult(_rounds), rounds => rounds >= goal || _work.IsCompleted);
        if (_work.IsCompleted) await _work;
    }

    public Task FinishAsync()
    {
        _isFinishing = true;
        return _work;
    }

    private async Task WorkAsync(int port, string key)
    {
        using var anonymous = new EtcdClient(port);
        // The port of a key space opens a moment after its node has learned of it.
        await Poll.UntilAsync(async () => await Record.ExceptionAsync(anonymous.WaitUntilReadyAsync), e => e is null);
        var etcd = anonymous.With(await anonymous.LoginAsync("app", "app-password"));
        var renewal = new LeaseKeepAliveRequest { ID = await etcd.GrantAsync(LeaseSeconds) };
        // The client's deadline also ends a stream, so each is used for a few rounds only.
        while (!_isFinishing)
        {
            using var renewals = etcd.Stream<LeaseKeepAliveResponse>("etcdserverpb.Lease/LeaseKeepAlive");
            using var watch = etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
            await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = EtcdClient.B(key) } });
            for (var round = 0; round < RoundsOfProgress; round++, _rounds++)
            {
                var revision = await etcd.PutAsync(key);
                var range = new RangeRequest { Key = EtcdClient.B(key), Serializable = round % 2 == 0 };
                var read = Assert.Single((await etcd.RangeAsync(range)).Kvs);
                Assert.Equal((revision, _rounds + 1L), (read.ModRevision, read.Version));
                Assert.Equal(read, Assert.Single((await watch.NextAsync()).Events).Kv);
                Assert.Equal(LeaseSeconds, (await renewals.AskAsync(renewal)).TTL);
                await Task.Delay(50);
            }
        }
    }
}
