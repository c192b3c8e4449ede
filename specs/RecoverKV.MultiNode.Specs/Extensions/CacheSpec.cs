using System.Buffers;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.MultiNode.Specs.Extensions;

/// <summary>The distributed cache on a real node.</summary>
public sealed class CacheSpec : IClassFixture<OneNode>, IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly byte[] Data = [1, 2, 3];

    private readonly string _prefix = $"{Guid.NewGuid()}/";
    private readonly Clock _clock = new();
    private readonly OneNode _node;
    private readonly ServiceProvider _services;
    private readonly IBufferDistributedCache _cache;

    public CacheSpec(OneNode node)
    {
        _node = node;
        _services = new ServiceCollection().AddSingleton<TimeProvider>(_clock).AddRecoverKv(node.Endpoint)
            .AddRecoverKvCache(options => options.KeyPrefix = _prefix).BuildServiceProvider();
        _cache = (IBufferDistributedCache)_services.GetRequiredService<IDistributedCache>();
    }

    [Fact]
    public async Task Entries_are_stored_replaced_and_removed_in_every_form()
    {
        var buffer = new ArrayBufferWriter<byte>();
        _cache.Set("ключ", Data);
        await _cache.SetAsync("", []);
        await _cache.SetAsync("buffer", new ReadOnlySequence<byte>(Data), new() { SlidingExpiration = Hour });

        Assert.Equal(Data, await _cache.GetAsync("ключ"));
        Assert.Equal([], _cache.Get("")!);
        Assert.True(await _cache.TryGetAsync("buffer", buffer));
        Assert.Equal(Data, buffer.WrittenSpan.ToArray());

        _cache.Set("buffer", new ReadOnlySequence<byte>([4]), new());
        Assert.Equal([4], _cache.Get("buffer"));
        Assert.Equal(0, (await StoredAsync("buffer"))!.Lease);

        _cache.Remove("buffer");
        await _cache.RemoveAsync("absent");
        _cache.Refresh("buffer");
        Assert.False(_cache.TryGet("buffer", buffer));
        Assert.Null(await StoredAsync("buffer"));
    }

    [Fact]
    public async Task Expired_entries_disappear_from_the_cluster_without_being_read()
    {
        var brief = TimeSpan.FromMilliseconds(200);
        await _cache.SetAsync("relative", Data, new() { AbsoluteExpirationRelativeToNow = brief });
        await _cache.SetAsync("sliding", Data, new() { SlidingExpiration = brief });
        await _cache.SetAsync(
            "capped", Data, new() { AbsoluteExpiration = _clock.Now + brief, SlidingExpiration = Hour });
        await _cache.SetAsync("stays", Data, new() { AbsoluteExpiration = DateTimeOffset.MaxValue });
        await _cache.SetAsync("stays too", Data, new() { SlidingExpiration = TimeSpan.MaxValue });

        await Poll.UntilAsync(
            async () => (await _node.Client.RangeAsync(KeyRange.Prefix(_prefix))).Count == 2);

        Assert.Equal(Data, await _cache.GetAsync("stays"));
        Assert.Equal(Data, await _cache.GetAsync("stays too"));
    }

    [Fact]
    public async Task A_get_and_a_refresh_restart_the_sliding_time_up_to_the_absolute_expiry()
    {
        await _cache.SetAsync(
            "k", Data, new() { SlidingExpiration = Hour, AbsoluteExpirationRelativeToNow = 3 * Hour });
        var first = await StoredAsync("k");

        await _cache.RefreshAsync("k");
        var refreshed = await StoredAsync("k");
        Assert.Equal(Data, await _cache.GetAsync("k"));

        // Each new time to live is a new private lease.
        Assert.Distinct([first!.Lease, refreshed!.Lease, (await StoredAsync("k"))!.Lease, 0]);
        _clock.Now += 3 * Hour - TimeSpan.FromMilliseconds(100);
        Assert.Equal(Data, await _cache.GetAsync("k"));
        await Poll.UntilAsync(async () => await StoredAsync("k") is null);
    }

    [Fact]
    public async Task An_entry_is_not_returned_after_its_absolute_expiry_even_if_its_key_is_still_there()
    {
        await _cache.SetAsync("k", Data, new() { AbsoluteExpirationRelativeToNow = Hour });
        var revision = (await StoredAsync("k"))!.ModRevision;
        Assert.Equal(Data, await _cache.GetAsync("k"));

        _clock.Now += Hour;

        Assert.Null(await _cache.GetAsync("k"));
        Assert.Equal(revision, (await StoredAsync("k"))!.ModRevision);
    }

    [Fact]
    public async Task A_refresh_neither_revives_a_removed_entry_nor_changes_the_expiry_of_its_successor()
    {
        var sliding = new DistributedCacheEntryOptions { SlidingExpiration = Hour };
        await _cache.SetAsync("removed", Data, sliding);
        await _cache.SetAsync("replaced", Data, sliding);

        // The cache reads the clock between its read and its refresh.
        _clock.OnNextRead = () => _cache.Remove("removed");
        await _cache.RefreshAsync("removed");
        _clock.OnNextRead = () => _cache.Set("replaced", [9]);
        await _cache.RefreshAsync("replaced");

        Assert.Null(await StoredAsync("removed"));
        Assert.True(await StoredAsync("replaced") is { Lease: 0, Version: 2 });
    }

    [Fact]
    public async Task Many_sets_and_refreshes_leave_no_lease_behind()
    {
        var before = await LeasesAsync();
        await Task.WhenAll(Enumerable.Range(0, 200).Select(async _ =>
        {
            await _cache.SetAsync("k", Data, new() { SlidingExpiration = Hour });
            Assert.Equal(Data, await _cache.GetAsync("k"));
        }));

        Assert.Equal(400, (await StoredAsync("k"))!.Version);
        Assert.Equal(before + 1, await LeasesAsync());
        await _cache.RemoveAsync("k");
        Assert.Equal(before, await LeasesAsync());

        // Unlike ListLeasesAsync, this figure includes the private leases of keys.
        async Task<long> LeasesAsync() => (await _node.Client.GetStatusAsync()).Nodes[0].Figures!.Leases;
    }

    [Fact]
    public async Task Bad_entries_are_refused_and_foreign_values_are_misses()
    {
        await _node.Client.PutAsync(_prefix + "foreign", "a value that the cache did not write");

        Assert.Null(await _cache.GetAsync("foreign"));
        await Assert.ThrowsAsync<ArgumentNullException>("key", () => _cache.GetAsync(null!));
        await Assert.ThrowsAsync<InvalidRequestException>(() => _cache.SetAsync("k", new byte[2 << 20]));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            () => _cache.SetAsync("k", Data, new() { AbsoluteExpiration = _clock.Now }));
    }

    public void Dispose() => _services.Dispose();

    private async Task<KeyValue?> StoredAsync(string key) =>
        (await _node.Client.RangeAsync(KeyRange.Only(_prefix + key))).Items.SingleOrDefault();

    private sealed class Clock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UtcNow;

        public Action? OnNextRead { get; set; }

        public override DateTimeOffset GetUtcNow()
        {
            (var action, OnNextRead) = (OnNextRead, null);
            action?.Invoke();
            return Now;
        }
    }
}
