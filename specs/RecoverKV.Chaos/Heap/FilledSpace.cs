using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Chaos.Heap;

/// <summary>Fills one key space and removes its data, and knows what it must hold. A key is named by a number, from
/// which its size, its value and its lease follow.</summary>
/// <param name="name">The space.</param>
/// <param name="client">Its client.</param>
/// <param name="plan">The sizes and the order of keys.</param>
/// <param name="cancellation">Ends all calls.</param>
internal sealed class FilledSpace(string name, RecoverKvClient client, HeapPlan plan, CancellationToken cancellation)
{
    private const string Prefix = "d/";
    private const int Digits = 8, Writers = 4, BatchKeys = 128, BatchBytes = 256 * 1024;

    // The ids of leases that expire follow those that last.
    private const int FirstExpiring = 1_000_000, MaxExpiring = 100;
    private static readonly TimeSpan ShortLife = TimeSpan.FromSeconds(4);

    // The acknowledged keys.
    private readonly ConcurrentDictionary<uint, (long Revision, bool IsLeased)> _keys = [];
    private uint _issued;
    private long _beforeFill;
    private int _leases;

    public static KeyRange Data => KeyRange.Prefix(Prefix);

    public string Name => name;

    public RecoverKvClient Client => client;

    public int Keys => _keys.Count;

    private int Expiring => Math.Min(_leases, MaxExpiring);

    /// <summary>Grants leases that outlast the run.</summary>
    public Task GrantAsync(int leases) => Patience.ForAsync(
        _leases = leases, i => client.GrantLeaseAsync(TimeSpan.FromDays(1), 1 + i, keepAlive: false, cancellation),
        cancellation);

    /// <summary>Grants the leases of a round of expiry, and returns the task that keeps them alive until
    /// <paramref name="end"/> completes.</summary>
    public async Task<Task> HoldExpiringAsync(Task end)
    {
        await RenewAsync();
        return HoldAsync();

        async Task HoldAsync()
        {
            while (await Task.WhenAny(end, Task.Delay(ShortLife / 4, cancellation)) != end) await RenewAsync();
        }
    }

    /// <summary>Adds keys until the space refuses them, even after a pause in which it may have compacted.</summary>
    public async Task FillAsync(HeapRound round)
    {
        _beforeFill = (await CountAsync(Data)).Revision;
        for (var before = -1; before != Keys;)
        {
            if (before >= 0) await Task.Delay(300, cancellation);
            before = Keys;
            await Task.WhenAll(Enumerable.Range(0, Writers).Select(async _ =>
            {
                while (await Patience.IsAcceptedAsync(AddBatchAsync(round))) { }
            }));
        }
    }

    /// <summary>Removes the round's part of the data. A refusal is a failure.</summary>
    public async Task RemoveAsync(HeapRound round)
    {
        switch (round.Removal)
        {
            case Removal.Delete:
                await DeleteAsync(round.Percent);
                return;
            case Removal.Revert:
                await RevertAsync();
                return;
            case Removal.Revocation:
                await Patience.ForAsync(_leases, i => client.RevokeLeaseAsync(1 + i, cancellation), cancellation);
                break;
        }

        Forget(key => _keys[key].IsLeased);
        if (round.Removal == Removal.Expiry)
            await Patience.UntilAsync(
                $"the leases of {name} expire", async () => (await CountAsync(Data)).Count <= Keys, cancellation);
    }

    /// <summary>Deletes a range from the middle of the keys, which must take one revision.</summary>
    public async Task DeleteAsync(int percent)
    {
        var ordered = _keys.Keys.Order().ToArray();
        var spared = (int)(ordered.Length * (100L - percent) / 200);
        var doomed = ordered[spared..^spared].ToHashSet();
        var range = spared == 0 ? Data : KeyRange.Between(KeyOf(ordered[spared]), KeyOf(ordered[^spared]));
        var before = await CountAsync(range);
        var deleted = await client.DeleteAsync(range, cancellation);
        Forget(doomed.Contains);
        if (!deleted.CountOmitted && deleted.Count != doomed.Count)
            throw Wrong($"a delete of {doomed.Count} keys reports {deleted.Count}");
        // The cluster's own writes may come between the two calls.
        if (deleted.Revision > before.Revision + 1) before = await CountAsync(range, deleted.Revision - 1);
        if (before.Count != doomed.Count || await CountSinceAsync(range, deleted.Revision) > 0)
            throw Wrong($"the delete of {doomed.Count} keys is not the one revision {deleted.Revision}");
    }

    public async Task CompactAsync()
    {
        try
        {
            await client.CompactAsync((await CountAsync(Data)).Revision, cancellation);
        }
        catch (CompactedException)
        {
            // The cluster has done it by itself.
        }
    }

    /// <summary>Waits until a write that adds data is accepted.</summary>
    public Task WriteAsync() => Patience.UntilAsync(
        $"{name} takes a write", () => Patience.IsAcceptedAsync(client.PutAsync("after", "yes", cancellation)),
        cancellation);

    /// <summary>Requires exactly the acknowledged keys, with their values.</summary>
    public async Task VerifyAsync()
    {
        var found = 0;
        // A full space keeps hardly any history.
        await foreach (var item in client.ScanAsync(new() { Range = Data, AllowMixedRevisions = true }, cancellation))
        {
            var key = uint.Parse(
                item.Key.Bytes.Span.Slice(Prefix.Length, Digits), NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            if (!_keys.ContainsKey(key)) throw Wrong($"key {key:x8} was removed or refused, but exists");
            if (item.Key != KeyOf(key) || !item.Value.Span.SequenceEqual(ValueOf(key)))
                throw Wrong($"key {key:x8} differs from what was written");
            found++;
        }

        if (found != Keys) throw Wrong($"{found} of {Keys} acknowledged keys exist");
    }

    /// <summary>Waits until these nodes serve the space, and hold the same data.</summary>
    public Task SettleAsync(string[] nodes) => Patience.UntilAsync(
        $"{string.Join(", ", nodes)} serve {name} with the same data",
        async () =>
        {
            var serving = (await client.GetStatusAsync(cancellation)).Nodes
                .Where(node => node.IsServing && nodes.Contains(node.Node)).ToList();
            return serving.Count == nodes.Length
                && serving.DistinctBy(node => (node.Revision, node.Keys, node.Digest)).Count() == 1;
        },
        cancellation);

    private async Task AddBatchAsync(HeapRound round)
    {
        var count = Math.Clamp(BatchBytes / (plan.KeyBytes + plan.ValueBytes), 1, BatchKeys);
        var first = Interlocked.Add(ref _issued, (uint)count) - (uint)count;
        if (first * (long)(plan.KeyBytes + plan.ValueBytes) > (long)plan.LimitMiB << 23)
            throw Wrong("it has accepted several times its memory");
        var keys = Enumerable.Range((int)first, count)
            .Select(i => plan.IsAscending ? (uint)i : HeapPlan.Mix((uint)i)).ToList();
        var puts = keys.ConvertAll(key => Operation.Put(KeyOf(key), ValueOf(key), LeaseOf(key, round)));
        try
        {
            var written = await client.TransactAsync(new Transaction([], puts, []), cancellation);
            foreach (var key in keys) _keys[key] = (written.Revision, LeaseOf(key, round) != 0);
        }
        catch (LeaseUnknownException) when (round.Removal == Removal.Expiry)
        {
            // A stall has outlasted a lease. Its keys were to go anyway, and others take their place.
            if (!await RenewAsync()) throw new StoreFullException("A lease was refused.");
        }
    }

    /// <summary>Returns false if a lease has expired, and the store is too full to grant it again.</summary>
    private async Task<bool> RenewAsync()
    {
        var renewals = Enumerable.Range(FirstExpiring, Expiring).Select(async id =>
        {
            try
            {
                return await client.KeepAliveAsync(id, cancellation) is not null || await Patience.IsAcceptedAsync(
                    client.GrantLeaseAsync(ShortLife, id, keepAlive: false, cancellation));
            }
            catch (LeaseExistsException)
            {
                return true;
            }
        });
        return !(await Task.WhenAll(renewals)).Contains(false);
    }

    // To the oldest revision of the fill that the key history still holds.
    private async Task RevertAsync()
    {
        for (var target = _beforeFill; ;)
        {
            try
            {
                await client.RevertAsync(Data, RevertTarget.ToRevision(target), cancellation);
                Forget(key => _keys[key].Revision > target);
                return;
            }
            catch (CompactedException e) when (e.FirstRevision > target)
            {
                target = e.FirstRevision;
            }
        }
    }

    private void Forget(Func<uint, bool> isRemoved)
    {
        foreach (var key in _keys.Keys.Where(isRemoved)) _keys.TryRemove(key, out _);
    }

    private async Task<RangeResult> CountAsync(KeyRange range, long revision = 0)
    {
        var query = new RangeQuery { Range = range, CountOnly = true, Revision = revision };
        for (var oldest = 0L; ;)
        {
            try
            {
                return await client.RangeAsync(query, ReadConsistency.Linearizable, cancellation);
            }
            // A count takes several pages, and a full space may compact the revision of the first in between.
            catch (CompactedException e) when (revision == 0 && e.FirstRevision > oldest)
            {
                oldest = e.FirstRevision;
            }
        }
    }

    // At a revision, or now if that is compacted.
    private async Task<long> CountSinceAsync(KeyRange range, long revision)
    {
        try
        {
            return (await CountAsync(range, revision)).Count;
        }
        catch (CompactedException)
        {
            return (await CountAsync(range)).Count;
        }
    }

    // Leased keys lie between the others, so that their removal leaves holes.
    private long LeaseOf(uint key, HeapRound round) => HeapPlan.Mix(key + 1) % 100 >= round.Percent ? 0
        : round.Removal == Removal.Revocation ? 1 + key % _leases
        : round.Removal == Removal.Expiry ? FirstExpiring + key % Expiring
        : 0;

    private Key KeyOf(uint key) => Encoding.ASCII.GetBytes($"{Prefix}{key:x8}".PadRight(SizeOf(key, plan.KeyBytes)));

    private byte[] ValueOf(uint key)
    {
        var value = new byte[SizeOf(~key, plan.ValueBytes)];
        Array.Fill(value, (byte)key);
        BitConverter.TryWriteBytes(value, key);
        return value;
    }

    private int SizeOf(uint key, int most) => plan.SizesVary ? (int)(HeapPlan.Mix(key) % (most + 1)) : most;

    private InvalidDataException Wrong(string what) => new($"space {name}: {what}");
}
