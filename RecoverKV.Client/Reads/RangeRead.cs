using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Reads;

/// <summary>Reads a range as of one revision, whatever number of pages it has.</summary>
internal static class RangeRead
{
    /// <summary>Reads the range, or as many of its first keys as fit into <paramref name="maxBytes"/>, but at least
    /// one.</summary>
    /// <exception cref="ResponseTooLargeException">The keys do not fit, and all are needed to sort them.</exception>
    internal static async Task<RangeResult> ReadAsync(
        Pages pages, RangeQuery query, ReadConsistency consistency, long maxBytes, CancellationToken cancellation)
    {
        var isByKey = query.SortBy == SortTarget.Key;
        // One more than wanted tells whether there are more. To sort by anything else, all are needed.
        var most = isByKey && !query.CountOnly && query.Limit is > 0 and < long.MaxValue
            ? query.Limit + 1
            : long.MaxValue;
        var request = new ScanRequest(
            0, consistency, default, 0, Range: query.Range, Reverse: isByKey && query.Descending,
            Query: query with
            {
                Range = KeyRange.All,
                Limit = 0,
                SortBy = SortTarget.Key,
                Descending = false,
                KeysOnly = query.KeysOnly && query.SortBy != SortTarget.Value,
            });
        var items = new List<KeyValue>();
        long revision = 0, count = 0, bytes = 0;
        do
        {
            request = request with { MaxItems = (int)Math.Min(most - items.Count, Pages.Items) };
            var page = await pages.NextAsync(request, cancellation).ConfigureAwait(false);
            count += page.Count;
            if (revision == 0) revision = page.Revision;
            foreach (var item in page.Items.Select(ItemOf))
            {
                bytes += RangesCodec.SizeOf(item);
                if (bytes > maxBytes && items.Count > 0)
                {
                    return isByKey
                        ? new RangeResult(revision, items, items.Count, More: true)
                        : throw new ResponseTooLargeException(
                            $"The range has more than {maxBytes} bytes, so it can be sorted only by key.");
                }

                items.Add(item);
            }

            request = request with { Cursor = page.Next, Query = request.Query! with { Revision = revision } };
        }
        while (!request.Cursor.IsEmpty && items.Count < most);

        if (query.CountOnly) return new RangeResult(revision, [], count, false);
        if (!isByKey) items = Sorted(items, query);
        var more = query.Limit > 0 && items.Count > query.Limit;
        if (more) items.RemoveRange((int)query.Limit, items.Count - (int)query.Limit);
        return new RangeResult(revision, items, items.Count, more);
    }

    private static KeyValue ItemOf(ScanItem item) => Detach.Of(item).ToKeyValue();

    // Values that were read only to sort by them are not told.
    private static List<KeyValue> Sorted(List<KeyValue> items, RangeQuery query)
    {
        var sorted = query.Sorted(
            items, static i => i.Value,
            static i => new KeyNumbers(i.CreateRevision, i.ModRevision, i.Version, i.Lease));
        return [.. query.KeysOnly ? sorted.Select(static i => i with { Value = default }) : sorted];
    }
}
