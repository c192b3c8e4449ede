using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Coordination;
using RecoverKV.MultiNode.Specs.Harness;

namespace RecoverKV.MultiNode.Specs.Membership;

/// <summary>What an application does with one client: writes, linearizable reads and scans, a watch, a kept lease and a
/// lock. No call may fail.</summary>
internal sealed class ApplicationLoad : IAsyncDisposable
{
    private const int Writers = 3;

    private readonly CancellationTokenSource _stop = new();
    private readonly RecoverKvClient _client;
    private readonly Lease _lease;
    private readonly HeldLock _lock;
    private readonly Task _writing;
    private readonly Task _watching;
    private volatile bool _isEnding;
    private long _acknowledged;
    private long _watched;

    private ApplicationLoad(RecoverKvClient client, Lease lease, HeldLock held, long revision)
    {
        (_client, _lease, _lock) = (client, lease, held);
        _watching = Task.Run(() => WatchAsync(revision));
        _writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => Task.Run(WriteAsync)));
    }

    public static async Task<ApplicationLoad> StartAsync(RecoverKvClient client)
    {
        var lease = await client.GrantLeaseAsync(TimeSpan.FromSeconds(10));
        var put = await client.PutAsync("leased", "v", new PutOptions { Lease = lease.Id });
        return new ApplicationLoad(client, lease, await client.LockAsync("lock"), put.Revision);
    }

    /// <summary>Waits until further writes have been acknowledged and watched.</summary>
    public Task ProceedAsync() => UntilWatchedAsync(Interlocked.Read(ref _acknowledged) + 10);

    /// <summary>Ends the load. Every increment has been applied and watched once, and the lease and the lock have
    /// lasted.</summary>
    public async Task StopAndCheckAsync()
    {
        _isEnding = true;
        await _writing;
        await UntilWatchedAsync(_acknowledged);
        Assert.Equal(_acknowledged, Number((await _client.GetAsync("counter")).Text));
        Assert.True((await _client.GetAsync("leased")).Exists);
        Assert.False(_lease.Lost.IsCancellationRequested || _lock.Lost.IsCancellationRequested);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_writing, _watching).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private static long Number(string? text) => long.Parse(text!, CultureInfo.InvariantCulture);

    private async Task UntilWatchedAsync(long writes)
    {
        await Poll.TryUntilAsync(
            () => Interlocked.Read(ref _watched) >= writes || _writing.IsFaulted || _watching.IsFaulted);
        if (_writing.IsFaulted) await _writing;
        if (_watching.IsFaulted) await _watching;
        Assert.True(Interlocked.Read(ref _watched) >= writes, $"{_watched} of {writes} writes were watched");
    }

    private async Task WriteAsync()
    {
        try
        {
            while (!_isEnding)
            {
                var written = await _client.IncrementAsync("counter", 1, _stop.Token);
                Interlocked.Increment(ref _acknowledged);
                Assert.True(Number((await _client.GetAsync("counter", _stop.Token)).Text) >= written);
                var range = await _client.RangeAsync(KeyRange.Prefix("counter"), _stop.Token);
                Assert.True(Number(range.Items[0].Text) >= written);
                await Task.Delay(5, _stop.Token);
            }
        }
        finally
        {
            _isEnding = true;
        }
    }

    private async Task WatchAsync(long revision)
    {
        var options = new WatchOptions { FromRevision = revision };
        await foreach (var change in _client.WatchAsync(KeyRange.Prefix("counter"), options, _stop.Token))
            Assert.Equal(Interlocked.Increment(ref _watched), Number(change.Text));
    }
}
