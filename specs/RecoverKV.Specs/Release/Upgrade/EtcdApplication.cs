using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Monitoring;

namespace RecoverKV.Specs.Release;

/// <summary>A client of etcd's API that writes, reads and watches one new key at one node. It never repeats a call, and
/// ends at its first failed call or wrong result.</summary>
internal sealed class EtcdApplication
{
    private const int RoundsOfProgress = 20;

    private readonly Task _work;
    private volatile int _rounds;
    private volatile bool _isFinishing;

    public EtcdApplication(EtcdClient etcd, string key) => _work = WorkAsync(etcd, key);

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

    private async Task WorkAsync(EtcdClient etcd, string key)
    {
        // The client's deadline also ends a stream, so each watch is used for a few rounds only.
        while (!_isFinishing)
        {
            using var watch = etcd.Stream<WatchResponse>("etcdserverpb.Watch/Watch");
            await watch.AskAsync(new WatchRequest { CreateRequest = new() { Key = EtcdClient.B(key) } });
            for (var round = 0; round < RoundsOfProgress; round++, _rounds++)
            {
                var revision = await etcd.PutAsync(key);
                var read = Assert.Single((await etcd.RangeAsync(new() { Key = EtcdClient.B(key) })).Kvs);
                Assert.Equal((revision, _rounds + 1L), (read.ModRevision, read.Version));
                Assert.Equal(read, Assert.Single((await watch.NextAsync()).Events).Kv);
                await Task.Delay(10);
            }
        }
    }
}
