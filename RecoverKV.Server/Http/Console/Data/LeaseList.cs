using System.Globalization;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>
/// One page of the leases, and the locks and elections in which they take part. The store has no list of locks. They
/// are recognized by their keys, <c>NAME/LEASE</c> with the key's own lease id in hexadecimal, which both the native
/// client and etcd's clients use. The key that was created first is the holder's.
/// </summary>
internal static class LeaseList
{
    /// <summary>The most leases, and the most locks, on a page.</summary>
    public const int Rows = 100;

    private const int KeysPerLease = 3;
    private const int MaxKeyBytesPerLease = 4096;
    private const int MaxQueue = 1000;
    private const int MaxQueueBytes = 1024 * 1024;
    private const int MaxValueBytes = 200;

    /// <param name="From">The lowest lease id.</param>
    public sealed record Request(long From = 0);

    public sealed record Page(IReadOnlyList<LeaseRow> Leases, IReadOnlyList<LockRow> Locks, int Total, long? Next);

    /// <summary>A lease with its first keys. Times are in milliseconds.</summary>
    public sealed record LeaseRow(
        long Id, double TimeToLive, double Left, IReadOnlyList<string> Keys, int KeyCount, bool HasMoreKeys);

    /// <summary>A lock or an election. If it has more waiters than were read, its holder is not known.</summary>
    public sealed record LockRow(string Name, long Holder, string Value, long Token, int Waiting, bool HasMoreWaiting);

    /// <summary>Leaves out the locks whose keys are not all <paramref name="readable"/>, unless that is null.</summary>
    public static async Task<Page> ReadAsync(
        RecoverKvClient client, Request request, RangeSet? readable, CancellationToken cancellation)
    {
        var all = await client.ListLeasesAsync(cancellation);
        var page = all.Where(lease => lease.Lease >= request.From).Take(Rows + 1).ToList();
        var leases = new List<LeaseRow>();
        var prefixes = new SortedSet<Key>();
        foreach (var listed in page.Take(Rows))
        {
            if (await client.GetLeaseAsync(listed.Lease, cancellation) is not { } lease) continue;
            leases.Add(RowOf(lease));
            prefixes.UnionWith(
                lease.Keys.Select(key => LockPrefix(key, lease.Lease)).OfType<Key>().Take(Rows - prefixes.Count));
        }

        var locks = new List<LockRow>();
        foreach (var prefix in prefixes.Where(prefix => readable?.Covers(KeyRange.Prefix(prefix)) != false))
            if (await ReadLockAsync(client, prefix, cancellation) is { } found) locks.Add(found);
        return new Page(leases, locks, all.Count, page.Count > Rows ? page[Rows].Lease : null);
    }

    private static LeaseRow RowOf(LeaseState lease)
    {
        var bytes = 0;
        var first = lease.Keys.Take(KeysPerLease).TakeWhile(key => (bytes += key.Length) <= MaxKeyBytesPerLease);
        return new LeaseRow(
            lease.Lease, lease.TimeToLive, lease.Left, [.. first.Select(key => KeyText.Of(key.Bytes.Span))],
            lease.Keys.Count, lease.MoreKeys);
    }

    // NAME/ if the key is NAME/LEASE; null otherwise.
    private static Key? LockPrefix(Key key, long lease)
    {
        var start = key.Bytes.Span.LastIndexOf((byte)'/') + 1;
        var isLock = start > 1 && lease > 0
            && long.TryParse(key.Bytes.Span[start..], NumberStyles.AllowHexSpecifier, null, out var id) && id == lease;
        return isLock ? new Key(key.Bytes[..start]) : default(Key?);
    }

    private static async Task<LockRow?> ReadLockAsync(
        RecoverKvClient client, Key prefix, CancellationToken cancellation)
    {
        var query = new RangeQuery { Range = KeyRange.Prefix(prefix), KeysOnly = true, Limit = MaxQueue };
        var read = await client.RangePageAsync(query, ReadConsistency.Linearizable, MaxQueueBytes, cancellation);
        var queue = read.Items.Where(item => LockPrefix(item.Key, item.Lease) is { } own && own == prefix).ToList();
        if (queue.MinBy(item => item.CreateRevision) is not { } holder) return null;
        var value = (await client.GetAsync(holder.Key, cancellationToken: cancellation)).Version?.Value ?? default;
        return new LockRow(
            KeyText.Of(prefix.Bytes.Span[..^1]), holder.Lease, KeyText.StartOf(value.Span, MaxValueBytes),
            holder.CreateRevision, queue.Count - 1, read.More);
    }
}
