using System.Runtime.CompilerServices;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Reverts;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Restoring;

/// <summary>
/// An archive as the source of a history or a revert. A replay has the key history that the cluster had, so it pauses
/// before each compaction, and is read as a cluster is. It holds one state in memory. Not thread-safe.
/// </summary>
internal sealed class ArchiveHistory(
    ClusterArchive archive, Inventory inventory, Action<string, double> progress, Action<string> warn) : IRevertSource
{
    private const int PageBytes = 1 << 20, PageEntries = 100_000;

    private Replay? _replay;

    /// <summary>The revision of the running cluster, if the archive is its own.</summary>
    public long? Present { get; init; }

    /// <summary>How many bytes of keys and values a listing holds. It replays again for the older ones.</summary>
    public long ListedBytes { get; init; } = 64 << 20;

    /// <summary>Whether <see cref="ChangesAsync"/> has found any.</summary>
    public bool HasFoundChanges { get; private set; }

    private KeyValueState State => _replay!.State;

    private HistoryReader Reader => new((request, _) => Task.FromResult(State.Answer(request, PageBytes)));

    /// <summary>The revisions of a range, newest first, each with at most so many of its changes.</summary>
    public async IAsyncEnumerable<(HistoryEntry Entry, List<KeyChange> Changes)> ListAsync(
        HistoryOptions options, int changes, [EnumeratorCancellation] CancellationToken cancellation)
    {
        options = options with { Limit = Math.Min(options.Limit, PageEntries) };
        var last = Math.Min(options.Before == 0 ? long.MaxValue : options.Before - 1, inventory.Newest.Revision);
        while (inventory.Snapshots.LastOrDefault(name => name.End.Revision < last)?.End is { } start)
        {
            await SeekAsync(new Target(Uid: start.Uid), cancellation);
            // The page has all entries above the floor.
            var (page, floor) = (new List<(HistoryEntry Entry, List<KeyChange> Changes)>(), start.Revision);
            await foreach (var from in AdvanceAsync(last, cancellation))
            {
                var newest = ReadAsync(from).Concat(page.ToAsyncEnumerable());
                (page, var bytes) = ([], 0L);
                await foreach (var item in newest)
                {
                    page.Add(item);
                    bytes += item.Entry.FirstKey.Length + item.Changes.Sum(SizeOf);
                    if (page.Count < options.Limit && bytes < ListedBytes) continue;
                    floor = item.Entry.Revision - 1;
                    break;
                }
            }

            if (State.Revision < last) warn($"the archive lacks the revisions {State.Revision + 1} to {last}");
            foreach (var item in page) yield return item;
            last = floor;
        }

        async IAsyncEnumerable<(HistoryEntry Entry, List<KeyChange> Changes)> ReadAsync(long from)
        {
            var entries = (await Reader.ListAsync(options, cancellation)).Entries;
            foreach (var entry in entries.TakeWhile(entry => entry.Revision > from))
            {
                var all = Reader.ChangesAsync(options.Range, entry.Revision - 1, entry.Revision, false, cancellation);
                yield return (entry, await all.Take(changes).Select(Detach).ToListAsync(cancellation));
            }
        }
    }

    /// <summary>A key history that ends with this revision.</summary>
    public async Task<HistoryReader> OpenAsync(long revision, CancellationToken cancellation)
    {
        if (revision > inventory.Newest.Revision)
            throw new ArchiveException($"the archive ends before that point, at {inventory.Newest}");
        // A snapshot of the revision itself may have been compacted up to it.
        await SeekAsync(new Target(Revision: Math.Max(revision - 1, 1)), cancellation);
        await AdvanceAsync(revision, cancellation).LastAsync(cancellation);
        return State.Revision == revision ? Reader : throw new ArchiveException(inventory.DescribeGap(_replay!.Point));
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<PastChange> ChangesAsync(
        KeyRange range, long revision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var changes = await (await OpenAsync(revision, cancellation))
            .ChangesAsync(range, revision - 1, revision, keysOnly: false, cancellation).ToListAsync(cancellation);
        HasFoundChanges = changes.Count > 0;
        // The cluster no longer shows that a deleted key was created and deleted again.
        var untouched = changes.Where(change => change.After is null).Select(change => change.Key).ToHashSet();
        if (untouched.Count > 0)
        {
            await foreach (var from in AdvanceAsync(long.MaxValue, cancellation))
            {
                await foreach (var page in Reader.ChangePagesAsync(range, from, State.Revision, true, cancellation))
                    untouched.ExceptWith(page.Select(change => change.Key));
            }

            if (State.Revision < inventory.Newest.Revision)
                warn($"{inventory.DescribeGap(_replay!.Point)}, so a key that was deleted again later may return");
        }

        _replay = null;
        foreach (var (key, before, after) in changes)
            yield return new PastChange(key, before, after, IsSuperseded: after is null && !untouched.Contains(key));
    }

    /// <inheritdoc/>
    public async IAsyncEnumerable<KeyValue> RecordsAsync(
        KeyRange range, long revision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (_replay is null || revision < State.Compacted || revision > State.Revision)
            await SeekAsync(new Target(Revision: revision), cancellation);
        foreach (var (_, record) in State.Keys.Within(range, reverse: false, State.History.LastOf(revision)))
            if (record is { } found) yield return found.ToKeyValue(withValue: true);
        _replay = null;
    }

    /// <summary>As in a cluster, this is the revision at the end of that second.</summary>
    public async Task<long> RevisionAtAsync(DateTimeOffset time, CancellationToken cancellation)
    {
        var second = time.ToUnixTimeSeconds();
        var start = inventory.Objects.Where(name => name.End.Time / 1000 <= second)
            .MaxBy(name => (name.End.Time, name.End.Uid))?.End
            ?? throw new ArchiveException($"the archive starts after that point, at {inventory.Snapshots[0].End}");
        await SeekAsync(new Target(Uid: start.Uid), cancellation);
        var (low, high) = (State.Revision, State.Revision);
        // A write is applied a little after the time that it carries.
        var later = inventory.Following(start.Uid).FirstOrDefault(name => name.End.Time / 1000 > second + 60);
        await foreach (var _ in AdvanceAsync(later?.End.Revision + 1 ?? long.MaxValue, cancellation))
        {
            (var earliest, high) = State.RevisionAt(second);
            low = Math.Max(low, earliest);
            if (high < State.Revision) break;
        }

        if (high == State.Revision && _replay!.Point.Time / 1000 <= second && !(Present <= high))
            throw new ArchiveException(
                $"the archive does not cover that time; its last point before it is {_replay.Point}");
        return low == high ? low : throw new ArchiveException(
            $"the revision at that time is between {low} and {high}, but the times of those revisions are unknown or "
            + "out of order; use --to-revision");
    }

    private static long SizeOf(KeyChange change) =>
        256L + change.Key.Length + (change.Before?.Value.Length ?? 0) + (change.After?.Value.Length ?? 0);

    // A slice would keep a whole segment of the state in memory.
    private static KeyChange Detach(KeyChange change)
    {
        var key = change.Key.Detach();
        return new KeyChange(key, Copy(change.Before), Copy(change.After));

        KeyValue? Copy(KeyValue? item) => item is null ? null : item with { Key = key, Value = item.Value.ToArray() };
    }

    private async Task SeekAsync(Target target, CancellationToken cancellation)
    {
        _replay = null;
        var reader = new ArchiveReader(archive, progress, warn) { SuggestsUid = false };
        (_replay, _) = await reader.ReadAsync(target, cancellation);
    }

    // Replays up to a revision, a gap or the end. At each item, the key history has all revisions above that one.
    private async IAsyncEnumerable<long> AdvanceAsync(
        long revision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var from = State.Revision;
        await foreach (var (name, read) in ReadAhead.Of(
            inventory.Following(State.Applied.Value), ArchiveReader.SegmentsAhead, archive.ReadAsync, cancellation))
        {
            if (State.Revision >= revision) break;
            while (true)
            {
                _replay!.Apply(name, await read, long.MaxValue, revision, kept: from);
                if (State.Applied.Value >= name.End.Uid || State.Revision >= revision || State.Revision == from) break;
                yield return from;
                from = State.Revision;
            }

            progress("replaying the log", 0);
        }

        yield return from;
    }
}
