using System.Runtime.CompilerServices;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>Reads ranges of any size from this node at one revision. It reads page by page, so the replica serves other
/// requests in between. Thread-safe.</summary>
internal sealed class RangeReader
{
    private const int PageItems = 4096, StreamedItems = 256;

    private readonly CountCache _counts = new();

    /// <summary>Sorts, limits and strips keys that are in key order and have passed the query's filters.</summary>
    private static OperationOutcome Finish(RangeQuery query, List<KeyValue> items, long count)
    {
        if (query.CountOnly) return new OperationOutcome([], count);
        var sorted = query.SortBy != SortTarget.Key
            ? query.Sorted(
                items, static item => item.Value,
                static item => new KeyNumbers(item.CreateRevision, item.ModRevision, item.Version, item.Lease))
            : query.Descending ? Enumerable.Reverse(items) : items;
        var more = query.Limit > 0 && items.Count > query.Limit;
        if (more) sorted = sorted.Take((int)query.Limit);
        return new OperationOutcome(
            [.. query.KeysOnly ? sorted.Select(static item => item with { Value = default }) : sorted], count, more);
    }

    /// <summary>
    /// Runs a query as etcd does: the count is that of the whole range, whatever the limit and the filters say.
    /// </summary>
    /// <returns>The outcome, and the revision that was read.</returns>
    public async Task<(OperationOutcome Outcome, long Revision)> ReadAsync(
        Caller caller, RangeQuery query, ReadConsistency consistency, CancellationToken cancellation)
    {
        if (query.CountOnly)
        {
            var (all, at) = await CountAsync(caller, query, consistency, cancellation);
            return (new OperationOutcome([], all), at);
        }

        // One key beyond the limit shows whether there are more. Sorting by anything but the key needs all of them.
        var isByKey = query.SortBy == SortTarget.Key;
        var wanted = isByKey && query.Limit is > 0 and < long.MaxValue ? query.Limit + 1 : long.MaxValue;
        var request = Request(query, consistency) with { Reverse = isByKey && query.Descending };
        var (items, before) = (new List<KeyValue>(), caller.Response.Size);
        long revision;
        do
        {
            var most = (int)Math.Min(wanted - items.Count, PageItems);
            var page = await caller.ScanAsync(request with { MaxItems = most }, cancellation);
            foreach (var item in page.Items) items.Add(ItemOf(item));
            (revision, request) = (page.Revision, Next(request, page));
        }
        while (!request.Cursor.IsEmpty && items.Count < wanted);

        var hasAll = request.Cursor.IsEmpty
            && query is { MinModRevision: 0, MaxModRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0 };
        var count = hasAll ? items.Count
            : query.Changes > 0 ? (await CountAsync(caller, query, ReadConsistency.Stale, cancellation)).Count
            : await CountAtAsync(caller, query.Range, revision, cancellation);
        if (request.Reverse) items.Reverse();
        var outcome = Finish(query, items, count);
        if (isByKey) return (outcome, revision);
        caller.Response.Size = before;
        caller.Response.Add(outcome.Items.Count, outcome.Items.Sum(item => (long)item.Key.Length + item.Value.Length));
        return (outcome, revision);
    }

    /// <summary>Passes on each page of a query in key order, at a revision that this node has, before it reads the
    /// next. The last page is in the outcome instead.</summary>
    public async Task<OperationOutcome> StreamAsync(
        Caller caller, RangeQuery query, Func<KeyValue[], Task> send, CancellationToken cancellation)
    {
        if (query.CountOnly) return (await ReadAsync(caller, query, ReadConsistency.Stale, cancellation)).Outcome;
        var (request, limit) = (Request(query, ReadConsistency.Stale), query.Limit > 0 ? query.Limit : long.MaxValue);
        for (long read = 0; ;)
        {
            var most = (int)Math.Min(limit - read, StreamedItems);
            var page = await PassingPageAsync(caller, request with { MaxItems = most }, cancellation);
            KeyValue[] items = [.. page.Items.Select(ItemOf)];
            (read, request) = (read + items.Length, Next(request, page));
            if (request.Cursor.IsEmpty) return new OperationOutcome(items, read);
            if (read == limit)
            {
                var count = await CountAtAsync(caller, query.Range, query.Revision, cancellation);
                return new OperationOutcome(items, count, count > read);
            }

            if (items.Length > 0) await send(items);
        }
    }

    /// <summary>The keys of a range at a revision that this node has, in key order and page by page.</summary>
    public static async IAsyncEnumerable<KeyValue> ScanAsync(
        Caller caller, KeyRange range, long revision,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var request = Request(new RangeQuery { Range = range, Revision = revision }, ReadConsistency.Stale);
        do
        {
            var page = await PassingPageAsync(caller, request, cancellation);
            foreach (var item in page.Items) yield return ItemOf(item);
            request = Next(request, page);
        }
        while (!request.Cursor.IsEmpty);
    }

    // A page that is dropped before the next is read. They take turns in one reservation.
    private static async Task<ScanReply> PassingPageAsync(
        Caller caller, ScanRequest request, CancellationToken cancellation)
    {
        var before = caller.Response.Size;
        var page = await caller.ScanAsync(request, cancellation);
        caller.Response.Size = before;
        return page;
    }

    private static ScanRequest Request(RangeQuery query, ReadConsistency consistency) => new(
        0, consistency, default, PageItems, Range: query.Range,
        Query: query with { KeysOnly = query.KeysOnly && query.SortBy != SortTarget.Value });

    // A revision never changes, so once this node has it, further pages need no confirmation.
    private static ScanRequest Next(ScanRequest request, ScanReply page) => page.Next.IsEmpty
        ? request with { Cursor = default }
        : request with
        {
            Cursor = page.Next,
            Consistency = ReadConsistency.Stale,
            Query = request.Query! with { Revision = page.Revision },
        };

    private static KeyValue ItemOf(ScanItem item) => new(
        item.Key, item.Version.Value, item.Numbers.CreateRevision, item.Numbers.ModRevision, item.Numbers.Version,
        item.Numbers.Lease, item.Version.Uid);

    // Each page of a client's list asks for the number of remaining keys. Counting them all again would make the list
    // quadratic, so only the keys since an earlier page are counted.
    private async Task<long> CountAtAsync(Caller caller, KeyRange range, long revision, CancellationToken cancellation)
    {
        long? count = null;
        try
        {
            if (_counts.Find(caller.Principal, range, revision) is { } earlier)
                count = earlier.Count - await CountOfAsync(KeyRange.OfBounds(earlier.From, range.From));
        }
        catch (RpcException e) when (e.Is(EtcdErrors.PermissionDenied))
        {
            // The caller may no longer read the earlier pages.
        }

        count ??= await CountOfAsync(range);
        _counts.Remember(caller.Principal, range, revision, count.Value);
        return count.Value;

        async Task<long> CountOfAsync(KeyRange keys) => (await CountAsync(
            caller, new RangeQuery { Range = keys, Revision = revision }, ReadConsistency.Stale, cancellation)).Count;
    }

    private static async Task<(long Count, long Revision)> CountAsync(
        Caller caller, RangeQuery of, ReadConsistency consistency, CancellationToken cancellation)
    {
        var all = new RangeQuery { Range = of.Range, Revision = of.Revision, Changes = of.Changes, CountOnly = true };
        var request = Request(all, consistency);
        for (long count = 0; ;)
        {
            var page = await caller.ScanAsync(request, cancellation);
            count += page.Count;
            if (page.Next.IsEmpty) return (count, page.Revision);
            request = Next(request, page);
        }
    }
}
