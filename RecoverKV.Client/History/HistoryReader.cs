using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>Reads the key history page by page, from a cluster or from a state in memory. Thread-safe.</summary>
/// <param name="read">Returns one page. Each may come from another replica.</param>
internal sealed class HistoryReader(Func<ScanRequest, CancellationToken, Task<ScanReply>> read)
{
    private const int PageItems = 4096;

    /// <summary>How far back the key history reaches, without any entries.</summary>
    internal async Task<HistoryResult> WindowAsync(KeyRange range, CancellationToken cancellation) =>
        (await AskAsync(range, new(HistoryQuestion.Window), cancellation).ConfigureAwait(false)).Window;

    /// <summary>The current revision.</summary>
    internal async Task<long> PresentAsync(KeyRange range, CancellationToken cancellation) =>
        (await AskAsync(range, new(HistoryQuestion.Window, After: long.MaxValue), cancellation).ConfigureAwait(false))
        .Window.Revision;

    /// <inheritdoc cref="RecoverKvClient.GetHistoryAsync"/>
    internal async Task<HistoryResult> ListAsync(HistoryOptions options, CancellationToken cancellation)
    {
        var entries = new List<HistoryEntry>();
        var upTo = options.Before == 0 ? long.MaxValue : options.Before - 1;
        long? revision = null;
        while (true)
        {
            var limit = Math.Min(options.Limit - entries.Count, PageItems);
            var part = await NewestAsync(options.Range, upTo, limit, cancellation).ConfigureAwait(false);
            revision ??= part.Revision;
            entries.AddRange(part.Entries);
            if (!part.More || entries.Count == options.Limit)
                return part with { Entries = entries, Revision = revision.Value };
            upTo = entries[^1].Revision - 1;
        }
    }

    // Each page has the newest revisions of some keys. Their sums are complete above the floor, which is the newest
    // revision that a page has omitted, or that has been compacted meanwhile.
    private async Task<HistoryResult> NewestAsync(KeyRange range, long upTo, int limit, CancellationToken cancellation)
    {
        List<HistoryEntry> entries = [];
        var (floor, revision) = (0L, long.MaxValue);
        while (true)
        {
            var query = new HistoryQuery(HistoryQuestion.Revisions, floor, Math.Min(upTo, revision), limit);
            var (page, window) = await AskAsync(range, query, cancellation).ConfigureAwait(false);
            revision = Math.Min(revision, window.Revision);
            entries =
            [
                .. entries.Concat(page.Entries.Select(entry => entry with { FirstKey = entry.FirstKey.Detach() }))
                    .GroupBy(entry => entry.Revision, (_, parts) => parts.Aggregate(Sum))
                    .OrderByDescending(entry => entry.Revision),
            ];
            floor = Math.Max(floor, Math.Max(page.Omitted, page.OldestRevision));
            if (entries.Count > limit) floor = Math.Max(floor, entries[limit].Revision);
            entries.RemoveAll(entry => entry.Revision <= floor);
            var more = entries.Count > 0 && floor > page.OldestRevision;
            if (!page.More) return window with { Entries = entries, More = more, Revision = revision };
            range = Rest(range, page);
        }
    }

    private static HistoryEntry Sum(HistoryEntry first, HistoryEntry next) => first with
    {
        Created = first.Created + next.Created,
        Changed = first.Changed + next.Changed,
        Deleted = first.Deleted + next.Deleted,
    };

    /// <summary>Like <see cref="ChangePagesAsync"/>, without the keys that are absent at both revisions.</summary>
    internal IAsyncEnumerable<KeyChange> ChangesAsync(
        KeyRange range, long from, long to, bool keysOnly, CancellationToken cancellation) =>
        ChangePagesAsync(range, from, to, keysOnly, cancellation).SelectMany(page => page.Where(HasVersion));

    /// <summary>False for a key that was created and deleted again.</summary>
    internal static bool HasVersion(KeyChange change) => (change.Before ?? change.After) is not null;

    /// <summary>The keys that were written after one revision and up to another, in ascending order, with their
    /// versions at both. Keys and values are slices of their page.</summary>
    internal async IAsyncEnumerable<IReadOnlyList<KeyChange>> ChangePagesAsync(
        KeyRange range, long from, long to, bool keysOnly, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var query = new HistoryQuery(HistoryQuestion.Changes, from, to, PageItems, keysOnly);
        while (true)
        {
            var (page, window) = await AskAsync(range, query, cancellation).ConfigureAwait(false);
            if (to > window.Revision)
                throw new RevisionUnknownException(
                    $"Revision {to} does not exist yet; the newest is {window.Revision}.");
            // Revision 1 is the empty cluster.
            if (Math.Max(from, 1) < page.OldestRevision) throw Compacted($"the changes of revision {from + 1}", page);
            yield return page.Changes;
            if (!page.More) yield break;
            range = Rest(range, page);
        }
    }

    /// <inheritdoc cref="RecoverKvClient.GetRevisionAtAsync"/>
    internal async Task<long> RevisionAtAsync(KeyRange range, DateTimeOffset time, CancellationToken cancellation)
    {
        var query = new HistoryQuery(HistoryQuestion.RevisionAt, Time: time.ToUnixTimeSeconds());
        var (page, _) = await AskAsync(range, query, cancellation).ConfigureAwait(false);
        if (page.Earliest == page.Latest && page.Earliest >= page.OldestRevision) return page.Earliest;
        if (page.Latest < page.OldestRevision) throw Compacted($"{time:u}", page);
        var bounds = page.Earliest == 0 ? "at most" : $"between {page.Earliest} and";
        throw new RevisionUnknownException(
            $"The revision at {time:u} is {bounds} {page.Latest}, but the times of those revisions are unknown or "
            + "out of order. Specify a revision instead.");
    }

    private static CompactedException Compacted(string what, HistoryPage page) => new(
        $"The key history does not reach back to {what}; it is compacted up to revision {page.OldestRevision}"
        + (page.OldestTime is { } time ? $", written at {time:u}." : "."), page.OldestRevision);

    private static KeyRange Rest(KeyRange range, HistoryPage page)
    {
        var last = page is { LastKey.Length: 0, Changes: [.., var change] } ? change.Key : page.LastKey;
        return range.Contains(last)
            ? range.After(last, reverse: false)
            : throw new NotDoneException("Reading the history failed: a node sent a key outside the range.");
    }

    /// <summary>One page. If the history does not reach back to the query's start, all replicas are asked.</summary>
    internal async Task<(HistoryPage Page, HistoryResult Window)> AskAsync(
        KeyRange range, HistoryQuery query, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        var request = new ScanRequest(0, ReadConsistency.Linearizable, default, 1, Range: range, History: query);
        var reply = await read(request, cancellation).ConfigureAwait(false);
        var page = reply.History!;
        return (page, new HistoryResult([], More: false, reply.Revision, page.OldestRevision, page.OldestTime)
        {
            CompactedRevision = Math.Max(page.Compacted, page.OldestRevision),
            Room = page.Room,
        });
    }
}
