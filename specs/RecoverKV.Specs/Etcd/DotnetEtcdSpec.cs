using System.Collections.Concurrent;
using Etcdserverpb;
using Grpc.Core;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Etcd;

/// <summary>The dotnet-etcd library on three node processes. All messages here are the library's own types.</summary>
[Trait(Tier.Name, Tier.Slow)]
public sealed class DotnetEtcdSpec : IDisposable
{
    private const int Ttl = 12;

    // It covers the start of the cluster and three restarts, each of which can take a minute on a busy machine.
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(8));
    private readonly ConcurrentQueue<(long Revision, string Key)> _acknowledged = new();
    private readonly ConcurrentQueue<(long Revision, string Key)> _events = new();

    private CancellationToken Timeout => _timeout.Token;

    [LinuxFact]
    public async Task Puts_a_watch_a_lease_and_a_lock_survive_the_death_of_each_node()
    {
        await using var cluster = await EtcdCluster.StartAsync();
        using var client = Connect(cluster);
        using var rival = Connect(cluster);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Timeout);
        var lease = await PutWithLeaseAsync(client, "leased");
        var held = await client.LockAsync(new V3Lockpb.LockRequest { Name = B("mutex"), Lease = lease });
        await PutWithLeaseAsync(client, "abandoned");
        // The call returns before the node has created the watch, so a watch from now on could miss the first puts.
        await client.WatchAsync(
            new WatchRequest { CreateRequest = new() { Key = B("k/"), RangeEnd = EndOf("k/"), StartRevision = 1 } },
            (WatchResponse response) =>
            {
                foreach (var change in response.Events) _events.Enqueue(Identity(change.Kv));
            });
        var (renewing, writing) = (KeepAliveAsync(client, lease, stop.Token), WriteAsync(client, stop.Token));
        var waiting = LockAsync(rival);
        while ((await client.GetRangeAsync("mutex/", cancellationToken: Timeout)).Count < 2) await CheckProgressAsync();

        await CheckProgressAsync();
        await cluster.KillEachAsync(CheckProgressAsync);
        while ((await client.GetAsync("abandoned", cancellationToken: Timeout)).Count > 0) await CheckProgressAsync();
        await CheckProgressAsync();

        await client.UnlockAsync(new V3Lockpb.UnlockRequest { Key = held.Key }, cancellationToken: Timeout);
        Assert.NotEqual(held.Key, (await waiting).Key);
        await stop.CancelAsync();
        await Task.WhenAll(renewing, writing);
        var stored = (await client.GetRangeAsync("k/", cancellationToken: Timeout)).Kvs;
        Assert.Empty(_acknowledged.Except(stored.Select(Identity)));
        await Poll.UntilAsync(() => _events.Last() == stored.Select(Identity).Max());
        Assert.Equal(_events.Distinct().Order(), _events);
        // The library repeats a put whose connection broke, so a key can have more than one version.
        Assert.Equal(
            stored.ToDictionary(item => item.Key.ToStringUtf8(), item => (int)item.Version),
            _events.CountBy(change => change.Key).ToDictionary());

        async Task CheckProgressAsync()
        {
            var target = _acknowledged.Count + 20;
            await Poll.UntilAsync(() => _acknowledged.Count >= target || writing.IsCompleted);
            Assert.False(Timeout.IsCancellationRequested, "the spec has timed out");
            foreach (var task in new[] { renewing, writing, waiting })
                Assert.False(task.IsCompleted, $"a background call has ended: {task.Exception}");
            foreach (var key in new[] { "leased", held.Key.ToStringUtf8() })
                Assert.Equal(lease, Assert.Single((await client.GetAsync(key, cancellationToken: Timeout)).Kvs).Lease);
        }
    }

    public void Dispose()
    {
        _timeout.Cancel();
        _timeout.Dispose();
    }

    private static dotnet_etcd.EtcdClient Connect(EtcdCluster cluster) =>
        new(cluster.Endpoints, configureChannelOptions: options => options.Credentials = ChannelCredentials.Insecure);

    private static (long Revision, string Key) Identity(Mvccpb.KeyValue item) =>
        (item.ModRevision, item.Key.ToStringUtf8());

    private static bool IsInterrupted(Exception e) =>
        e is IOException or RpcException { StatusCode: StatusCode.Unavailable };

    // The library does not resume a keep-alive stream.
    private static async Task KeepAliveAsync(dotnet_etcd.EtcdClient client, long lease, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await client.LeaseKeepAlive(lease, stop);
                Assert.True(stop.IsCancellationRequested, "the lease has expired");
            }
            catch (Exception e) when (IsInterrupted(e) || stop.IsCancellationRequested)
            {
                // The next stream goes to a running node.
            }
        }
    }

    private async Task<long> PutWithLeaseAsync(dotnet_etcd.EtcdClient client, string key)
    {
        var lease = (await client.LeaseGrantAsync(new() { TTL = Ttl }, cancellationToken: Timeout)).ID;
        await client.PutAsync(new PutRequest { Key = B(key), Lease = lease }, cancellationToken: Timeout);
        return lease;
    }

    // With a lease of its own, a repeated request keeps its place in the queue.
    private async Task<V3Lockpb.LockResponse> LockAsync(dotnet_etcd.EtcdClient client)
    {
        var lease = (await client.LeaseGrantAsync(new() { TTL = 600 }, cancellationToken: Timeout)).ID;
        var request = new V3Lockpb.LockRequest { Name = B("mutex"), Lease = lease };
        while (true)
        {
            try
            {
                return await client.LockAsync(request, cancellationToken: Timeout);
            }
            catch (Exception e) when (IsInterrupted(e))
            {
                // The library makes at most five attempts.
            }
        }
    }

    private async Task WriteAsync(dotnet_etcd.EtcdClient client, CancellationToken stop)
    {
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            try
            {
                var response = await client.PutAsync($"k/{i}", "v", cancellationToken: Timeout);
                _acknowledged.Enqueue((response.Header.Revision, $"k/{i}"));
            }
            catch (Exception e) when (IsInterrupted(e))
            {
                // The put may or may not be applied.
            }

            await Task.Delay(10, Timeout);
        }
    }
}
