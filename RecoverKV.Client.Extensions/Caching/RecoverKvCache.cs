using System.Buffers;
using Microsoft.Extensions.Caching.Distributed;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Extensions;

/// <summary>
/// A distributed cache with one key for each entry. The key has a time to live, so the cluster deletes an expired entry
/// by itself, and the key's private lease ends when the entry is replaced, refreshed or removed. Thread-safe.
/// </summary>
internal sealed class RecoverKvCache(IRecoverKvClient client, string prefix, TimeProvider time)
    : IBufferDistributedCache
{
    public byte[]? Get(string key) => Read(key)?.ToArray();

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        (await ReadAsync(key, blocks: false, token).ConfigureAwait(false))?.ToArray();

    public bool TryGet(string key, IBufferWriter<byte> destination) => TryCopy(Read(key), destination);

    public async ValueTask<bool> TryGetAsync(
        string key, IBufferWriter<byte> destination, CancellationToken token = default) =>
        TryCopy(await ReadAsync(key, blocks: false, token).ConfigureAwait(false), destination);

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        SetAsync(key, value, options).GetAwaiter().GetResult();

    public Task SetAsync(
        string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        return WriteAsync(key, new ReadOnlySequence<byte>(value), options, token);
    }

    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) =>
        WriteAsync(key, value, options, CancellationToken.None).GetAwaiter().GetResult();

    public ValueTask SetAsync(
        string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options,
        CancellationToken token = default) => new(WriteAsync(key, value, options, token));

    public void Refresh(string key) => Read(key);

    public Task RefreshAsync(string key, CancellationToken token = default) => ReadAsync(key, blocks: false, token);

    public void Remove(string key) => RemoveAsync(key).GetAwaiter().GetResult();

    public Task RemoveAsync(string key, CancellationToken token = default) =>
        client.DeleteAsync(KeyOf(key), returnPrevious: false, token);

    private static bool TryCopy(ReadOnlyMemory<byte>? data, IBufferWriter<byte> destination)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (data is { } bytes) destination.Write(bytes.Span);
        return data is not null;
    }

    // A synchronous caller blocks on each call of the client, because continuing after one needs a pool thread.
    private static ValueTask<T> WaitAsync<T>(Task<T> call, bool blocks) =>
        blocks ? new(call.GetAwaiter().GetResult()) : new(call);

    private ReadOnlyMemory<byte>? Read(string key) =>
        ReadAsync(key, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    private Key KeyOf(string key) => prefix + (key ?? throw new ArgumentNullException(nameof(key)));

    private Task<WriteResult> WriteAsync(
        string key, ReadOnlySequence<byte> data, DistributedCacheEntryOptions options, CancellationToken token)
    {
        ArgumentNullException.ThrowIfNull(options);
        var now = time.GetUtcNow();
        var header = CacheHeader.Of(options, now);
        var value = header.NewValue(data.Length);
        data.CopyTo(value.AsSpan(CacheHeader.Length));
        TimeSpan? timeToLive = header.TimeToLive(now) is > 0 and var ms ? TimeSpan.FromMilliseconds(ms) : null;
        return client.PutAsync(KeyOf(key), value, new PutOptions { TimeToLive = timeToLive }, token);
    }

    /// <summary>Returns the data of an entry, or null if there is none, and restarts its sliding expiry.</summary>
    private async Task<ReadOnlyMemory<byte>?> ReadAsync(string name, bool blocks, CancellationToken token)
    {
        var key = KeyOf(name);
        var reading = client.GetAsync(key, ReadConsistency.Linearizable, token);
        var value = (await WaitAsync(reading, blocks).ConfigureAwait(false)).Value;
        var now = time.GetUtcNow();
        // The cluster may delete a key late, for example after a fail-over.
        if (CacheHeader.Read(value.Span) is not { } header || header.IsExpired(now)) return null;
        if (header.IsSliding) await SlideAsync(key, header, now, blocks, token).ConfigureAwait(false);
        return value[CacheHeader.Length..];
    }

    // The conditions skip an entry that has since been removed, or replaced by one with another expiry. Concurrent
    // refreshes do not conflict, as they would with a condition on the key's revision.
    private async Task SlideAsync(Key key, CacheHeader header, DateTimeOffset now, bool blocks, CancellationToken token)
    {
        var put = new TransactionOperation.Put(key, default, TimeToLive: header.TimeToLive(now), KeepValue: true);
        try
        {
            await WaitAsync(client.TransactAsync(new Transaction(header.StartsValueOf(key), [put], []), token), blocks)
                .ConfigureAwait(false);
        }
        catch (StoreFullException)
        {
            // A full cluster still serves its entries. They expire as they would without this read, which frees space.
        }
    }
}
