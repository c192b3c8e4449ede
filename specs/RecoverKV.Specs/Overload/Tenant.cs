using RecoverKV.Client;
using RecoverKV.Specs.Soak;

namespace RecoverKV.Specs.Overload;

/// <summary>A key space whose client holds a watch and a lease, and otherwise does nothing.</summary>
internal sealed class Tenant : IAsyncDisposable
{
    private const string Key = "watched";

    private readonly CancellationTokenSource _stop = new();
    private readonly Lease _lease;
    private readonly Task _watch;
    private long _seen;

    private Tenant(RecoverKvClient client, Lease lease, long revision)
    {
        (Client, _lease) = (client, lease);
        _watch = WatchAsync(revision);
    }

    public RecoverKvClient Client { get; }

    public static async Task<Tenant> CreateAsync(SoakCluster cluster, string name)
    {
        await cluster.CreateSpaceAsync(name, Ports.Next(10));
        var client = await cluster.ConnectAsync(name);
        var lease = await client.GrantLeaseAsync(TimeSpan.FromMinutes(1));
        return new Tenant(client, lease, (await client.PutAsync(Key, "v")).Revision);
    }

    /// <summary>Checks that the space accepts a write with the lease, and that the watch reports it.</summary>
    public async Task VerifyAsync()
    {
        var write = await Client.PutAsync(Key, "v", new PutOptions { Lease = _lease.Id });
        if (_watch.IsCompleted) await _watch;
        await Poll.UntilAsync(() => Task.FromResult(Volatile.Read(ref _seen)), seen => seen == write.Revision);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watch.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Client.DisposeAsync();
        _stop.Dispose();
    }

    private async Task WatchAsync(long from)
    {
        await foreach (var change in Client.WatchAsync(KeyRange.Only(Key), new() { FromRevision = from }, _stop.Token))
            Volatile.Write(ref _seen, change.Revision);
    }
}
