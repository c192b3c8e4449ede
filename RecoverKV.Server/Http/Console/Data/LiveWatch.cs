using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>
/// A watch for a person to look at. One task takes every event at once and keeps only the latest few, shortened.
/// Another sends those several times a second, with the number that was dropped. A slow browser therefore holds back
/// nothing, and a busy prefix cannot flood the page.
/// </summary>
internal sealed class LiveWatch
{
    /// <summary>The most changes in a batch.</summary>
    public const int MaxChanges = 100;

    /// <summary>About what its client and its kept changes take.</summary>
    public const int Memory = 256 * 1024;

    private const int MaxKeyBytes = 1024;
    private const int MaxValueBytes = 200;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(10);

    // An empty batch keeps proxies from closing a quiet stream.
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Queue<Kept> _kept = new();
    private long _skipped;
    private long? _revision;

    /// <param name="Prefix">What the keys start with.</param>
    /// <param name="After">The revision after which to resume; 0 starts now.</param>
    public sealed record Request(string Prefix = "", long After = 0);

    /// <param name="Revision">The revision up to which every change has been sent or skipped.</param>
    /// <param name="Skipped">How many changes before these were dropped.</param>
    /// <param name="Changes">The changes, oldest first.</param>
    public sealed record Batch(long Revision, long Skipped, IReadOnlyList<Change> Changes);

    public sealed record Change(
        long Revision, bool IsDelete, string Key, bool IsKeyCut, string Value, bool IsValueCut, int Size);

    // Key and value have one byte more than is shown, if they are longer.
    private readonly record struct Kept(long Revision, bool IsDelete, byte[] Key, byte[] Value, int Size);

    /// <summary>Sends batches until it is cancelled or fails. The first batch says that the watch has
    /// started.</summary>
    public static async Task RunAsync(
        RecoverKvClient client, Request request, Func<Batch, CancellationToken, Task> send, CancellationToken ended)
    {
        var prefix = KeyText.Parse(request.Prefix);
        if (request.After > 0 && request.After > await RevisionAsync(client, prefix, ended))
            throw new RevisionUnknownException("The watch cannot resume: the cluster has been replaced or restored.");
        var options = new WatchOptions { FromRevision = request.After == 0 ? 0 : request.After + 1, Progress = true };
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ended);
        var events = client.WatchAsync(KeyRange.Prefix(prefix), options, stop.Token);
        var watch = new LiveWatch();
        var reading = watch.ReadAsync(events);
        try
        {
            await watch.SendAsync(send, reading, stop);
        }
        finally
        {
            await stop.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await reading;
    }

    // Reads a key within the prefix, because the user may be allowed to read no other.
    private static async Task<long> RevisionAsync(RecoverKvClient client, Key prefix, CancellationToken cancellation)
    {
        var key = prefix.Length > 0 ? prefix : ReservedKeys.Probe;
        var query = new RangeQuery { Range = KeyRange.Only(key), KeysOnly = true };
        return (await client.RangeAsync(query, cancellationToken: cancellation)).Revision;
    }

    private async Task ReadAsync(IAsyncEnumerable<WatchEvent> events)
    {
        await foreach (var (kind, item, _, revision, isLast) in events)
        {
            lock (_gate)
            {
                if (isLast) _revision = revision;
                if (kind == WatchEventKind.Progress || ReservedKeys.Holds(item.Key)) continue;
                _kept.Enqueue(new Kept(
                    revision, kind == WatchEventKind.Delete, Start(item.Key.Bytes, MaxKeyBytes + 1),
                    Start(item.Value, MaxValueBytes + 1), item.Value.Length));
                if (_kept.Count > MaxChanges && _kept.TryDequeue(out _)) _skipped++;
            }
        }

        static byte[] Start(ReadOnlyMemory<byte> bytes, int most) => bytes[..Math.Min(bytes.Length, most)].ToArray();
    }

    private async Task SendAsync(Func<Batch, CancellationToken, Task> send, Task reading, CancellationTokenSource stop)
    {
        var heartbeatAt = 0L;
        while (!reading.IsCompleted)
        {
            if (Take() is { } batch && (batch.Changes.Count > 0 || Environment.TickCount64 >= heartbeatAt))
            {
                stop.CancelAfter(SendTimeout);
                await send(batch, stop.Token);
                stop.CancelAfter(Timeout.InfiniteTimeSpan);
                heartbeatAt = Environment.TickCount64 + (long)Heartbeat.TotalMilliseconds;
            }

            await Task.Delay(Interval, stop.Token);
        }
    }

    // Null until the watch has started.
    private Batch? Take()
    {
        lock (_gate)
        {
            if (_revision is not { } revision) return null;
            var batch = new Batch(revision, _skipped, [.. _kept.Select(ChangeOf)]);
            _kept.Clear();
            _skipped = 0;
            return batch;
        }
    }

    private static Change ChangeOf(Kept kept) => new(
        kept.Revision, kept.IsDelete, KeyText.StartOf(kept.Key, MaxKeyBytes), kept.Key.Length > MaxKeyBytes,
        KeyText.StartOf(kept.Value, MaxValueBytes), kept.Size > MaxValueBytes, kept.Size);
}
