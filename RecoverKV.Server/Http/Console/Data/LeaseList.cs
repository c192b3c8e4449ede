using System.Globalization;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>
/// One page of the leases, and the locks and elections. The store has no list of locks. They are recognized by the
/// keys of the leases, <c>NAME/LEASE</c> with the key's own lease id in hexadecimal, which both the native client and
/// etcd's clients use. The key that was created first is the holder's.
/// </summary>
internal static class LeaseList
{
    /// <summary>The most leases, and the most locks, on a page.</summary>
    public const int Rows = 100;

    /// <summary>The most leases that are searched for locks. Each costs a request to the sequencer.</summary>
    public const int MaxSearched = 2000;

    private const int ConcurrentReads = 10;
    private const int KeysPerLease = 3;
    private const int MaxKeyBytesPerLease = 4096;
    private const int MaxQueue = 1000;
    private const int MaxQueueBytes = 1024 * 1024;
    private const int MaxValueBytes = 200;

    /// <param name="From">The lowest lease id.</param>
    public sealed record Request(long From = 0);

    /// <summary>The search for locks starts at the page's first lease, and may end before it has seen all.</summary>
    public sealed record Page(
        IReadOnlyList<LeaseRow> Leases, IReadOnlyList<LockRow> Locks, bool HasAllLocks, int Total, long? Next);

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
        var leases = new List<LeaseRow>();
        var prefixes = new SortedSet<Key>();
        var next = all.Where(lease => lease.Lease >= request.From).ElementAtOrDefault(Rows)?.Lease;
        var hasAll = all.Count <= MaxSearched;
        foreach (var chunk in all.OrderBy(lease => lease.Lease < request.From).Take(MaxSearched).Chunk(ConcurrentReads))
        {
            var states = await Task.WhenAll(chunk.Select(listed => client.GetLeaseAsync(listed.Lease, cancellation)));
            foreach (var lease in states.OfType<LeaseState>())
            {
                if (lease.Lease >= request.From && (next is null || lease.Lease < next)) leases.Add(RowOf(lease));
                hasAll &= !lease.MoreKeys;
                foreach (var prefix in lease.Keys.Select(key => LockPrefix(key, lease.Lease)).OfType<Key>())
                {
                    if (readable?.Covers(KeyRange.Prefix(prefix)) == false) continue;
                    if (prefixes.Count < Rows) prefixes.Add(prefix);
                    hasAll &= prefixes.Contains(prefix);
                }
            }
        }

        var locks = new List<LockRow>();
        var revision = 0L;
        foreach (var prefix in prefixes)
        {
            var range = KeyRange.Prefix(prefix);
            var query = new RangeQuery { Range = range, KeysOnly = true, Limit = MaxQueue, Revision = revision };
            var read = await client.RangePageAsync(query, ReadConsistency.Linearizable, MaxQueueBytes, cancellation);
            if (revision == 0) revision = read.Revision;
            if (await LockOfAsync(client, prefix, read, revision, cancellation) is { } found) locks.Add(found);
        }

        return new Page(leases, locks, hasAll, all.Count, next);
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

    private static async Task<LockRow?> LockOfAsync(
        RecoverKvClient client, Key prefix, RangeResult read, long revision, CancellationToken cancellation)
    {
        var queue = read.Items.Where(item => LockPrefix(item.Key, item.Lease) is { } own && own == prefix).ToList();
        if (queue.MinBy(item => item.CreateRevision) is not { } holder) return null;
        var value = (await SingleKey.VersionAsync(client, KeyRange.Only(holder.Key), revision, cancellation))?.Value
            ?? default;
        return new LockRow(
            KeyText.Of(prefix.Bytes.Span[..^1]), holder.Lease, KeyText.StartOf(value.Span, MaxValueBytes),
            holder.CreateRevision, queue.Count - 1, read.More);
    }
}
