using System.Runtime.CompilerServices;
using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Etcd.Kv;

namespace RecoverKV.Server.Etcd;

/// <summary>What a query has read at a revision.</summary>
internal readonly record struct FoundRange(KeyList Keys, long Count, bool More, long Revision)
{
    public OperationOutcome ToOutcome() => new([.. Keys.Items], Count, More);
}

/// <summary>Reads ranges of any size from this node at one revision. It reads page by page, so the replica serves other
/// requests in between. Thread-safe.</summary>
internal sealed class RangeReader
{
    private const int PageItems = KeyList.PageItems, StreamedItems = 256;

    private readonly CountCache _counts = new();

    /// <summary>
    /// Runs a query as etcd does: the count is that of the whole range, whatever the limit and the filters say.
    /// </summary>
    public async Task<FoundRange> ReadAsync(
        Caller caller, RangeQuery query, ReadConsistency consistency, CancellationToken cancellation)
    {
        var keys = new KeyList();
        if (query.CountOnly)
        {
            var (all, at) = await CountAsync(caller, query, consistency, cancellation);
            return new FoundRange(keys, all, More: false, at);
        }

        // One key beyond the limit shows whether there are more. Sorting by anything but the key needs all of them.
        var isByKey = query.SortBy == SortTarget.Key;
        var limit = query.Limit is > 0 and < int.MaxValue ? (int)query.Limit : int.MaxValue;
        var kept = isByKey ? limit : int.MaxValue;
        var request = Request(query, consistency) with { Reverse = isByKey && query.Descending };
        var before = caller.Response.Size;
        long revision, read = 0;
        do
        {
            var most = (int)Math.Min(kept + 1L - read, PageItems);
            var page = await caller.ScanAsync(request with { MaxItems = most }, cancellation);
            keys.AddRange(page.Items.Items()[..Math.Min(page.Items.Count, kept - keys.Count)]);
            (revision, request, read) = (page.Revision, Next(request, page), read + page.Items.Count);
        }
        while (!request.Cursor.IsEmpty && read <= kept);

        var count = request.Cursor.IsEmpty && !query.HasFilters ? read
            : query.Changes > 0 ? (await CountAsync(caller, query, ReadConsistency.Stale, cancellation)).Count
            : await CountAtAsync(caller, query.Range, revision, cancellation);
        if (!isByKey)
        {
            (keys, caller.Response.Size) = (keys.Sorted(query, limit), before);
            caller.Response.Add(keys.Count, keys.Size);
        }

        return new FoundRange(keys, count, read > limit, revision);
    }

    /// <summary>Passes on each page of a query in key order, at a revision that this node has, before it reads the
    /// next. The last page is in the outcome instead.</summary>
    public async Task<OperationOutcome> StreamAsync(
        Caller caller, RangeQuery query, Func<KeyValue[], Task> send, CancellationToken cancellation)
    {
        if (query.CountOnly)
            return (await ReadAsync(caller, query, ReadConsistency.Stale, cancellation)).ToOutcome();
        var (request, limit) = (Request(query, ReadConsistency.Stale), query.Limit > 0 ? query.Limit : long.MaxValue);
        for (long read = 0; ;)
        {
            var most = (int)Math.Min(limit - read, StreamedItems);
            var page = await PassingPageAsync(caller, request with { MaxItems = most }, cancellation);
            KeyValue[] items = [.. page.Items.Select(item => item.ToKeyValue())];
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
    public static async IAsyncEnumerable<IReadOnlyList<ScanItem>> PagesAsync(
        Caller caller, KeyRange range, long revision,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var request = Request(new RangeQuery { Range = range, Revision = revision }, ReadConsistency.Stale);
        do
        {
            var page = await PassingPageAsync(caller, request, cancellation);
            yield return page.Items;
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
