using System.Security.Cryptography;
using Google.Protobuf;
using RecoverKV.Server.Etcd.Api;
using RecoverKV.Specs.Etcd;
using RecoverKV.Specs.Soak;
using static RecoverKV.Specs.Etcd.EtcdClient;

namespace RecoverKV.Specs.Overload;

/// <summary>The kinds of overload. They only overwrite keys, so the stored data does not grow.</summary>
internal sealed class Floods(SoakCluster cluster, IReadOnlyList<Tenant> tenants) : IDisposable
{
    private const string Space = SoakCluster.DefaultSpace, Data = "data/", User = "visitor", Password = "open sesame";
    private const int Keys = 1024, WatchesPerStream = 200;

    private readonly ByteString _value = ByteString.CopyFrom(RandomNumberGenerator.GetBytes(16 << 10));
    private readonly EtcdClient[] _etcd = [.. Enumerable.Range(0, 12).Select(i => cluster.Etcd(Space, i % 3))];

    public Flood[] All =>
    [
        new("writes", Keys, WriteAsync),
        new("large reads", 48, ReadAsync),
        new("watches", 96, WatchAsync),
        new("logins", 512, (caller, _) => EtcdOf(caller).LoginAsync(User, caller % 2 == 0 ? Password : "wrong")),
        new("reconnecting clients", 256, ReconnectAsync),
        new("waking spaces", 4 * tenants.Count, (caller, stop) =>
            tenants[caller % tenants.Count].Client.PutAsync("k", "v", stop)),
    ];

    /// <summary>Also fills the key history and the log in memory, which keep their size after an overload.</summary>
    public async Task PrepareAsync()
    {
        await cluster.Admin.AddUserAsync(User, Password);
        foreach (var batch in Enumerable.Range(0, 8 * Keys).Chunk(16))
            await Task.WhenAll(batch.Select(i => cluster.Admin.PutAsync($"{Data}{i % Keys}", _value.Memory)));
    }

    public void Dispose()
    {
        foreach (var etcd in _etcd) etcd.Dispose();
    }

    private EtcdClient EtcdOf(int caller) => _etcd[caller % _etcd.Length];

    private Task WriteAsync(int caller, CancellationToken stop) => caller % 4 == 0
        ? cluster.Admin.PutAsync($"{Data}{caller}", _value.Memory, stop)
        : EtcdOf(caller).CallAsync<PutResponse>(
            "etcdserverpb.KV/Put", new PutRequest { Key = B($"{Data}{caller}"), Value = _value });

    private async Task ReadAsync(int caller, CancellationToken stop) => Assert.Equal(
        Keys, (await EtcdOf(caller).RangeAsync(new() { Key = B(Data), RangeEnd = EndOf(Data) })).Kvs.Count);

    // Every watch gets the writes of all callers. A caller leaves with unread events.
    private async Task WatchAsync(int caller, CancellationToken stop)
    {
        using var stream = EtcdOf(caller).Stream<WatchResponse>("etcdserverpb.Watch/Watch");
        for (var i = 0; i < WatchesPerStream; i++)
            await stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = B("hot") } }, stop);
        for (var i = 0; i < 5; i++) await cluster.Admin.PutAsync("hot", _value.Memory[..1024], stop);
        for (var i = 0; i < 2 * WatchesPerStream; i++) await stream.ResponseStream.MoveNext(stop);
    }

    private async Task ReconnectAsync(int caller, CancellationToken stop)
    {
        if (caller % 2 == 0)
        {
            await using var client = await cluster.ConnectAsync(Space);
            await client.GetAsync("probe", stop);
            return;
        }

        using var etcd = cluster.Etcd(Space, caller % 3);
        await etcd.RangeAsync(new() { Key = B("probe") });
    }
}
