using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>
/// R13: computes one page of the history of a range, and changes nothing. It visits the range's keys and tombstones in
/// order, and follows the links of each. A page therefore ends at a key, where any replica can continue, and holds no
/// number that counts other keys. If a short part of the list of changes has the whole result, it reads that instead.
/// </summary>
internal sealed class HistoryQueries
{
    public const int MaxItems = 4096;

    // Limits the work for one page to a few milliseconds. The links of one key are never split between pages.
    private const int MaxSteps = 4 * MaxItems;

    private readonly KeyValueState _state;
    private readonly History _history;
    private readonly KeyRange _range;
    private readonly int _limit;

    // The query is about the changes above _low and up to _high.
    private readonly long _low, _high;
    private long _bytesLeft;
    private int _steps;

    private HistoryQueries(KeyValueState state, KeyRange range, HistoryQuery query, long maxBytes)
    {
        (_state, _history, _range, _bytesLeft) = (state, state.History, range, maxBytes);
        _limit = Math.Clamp(query.Limit, 1, MaxItems);
        // The changes of the compacted revision are kept for watches, but the versions that they replaced are erased.
        _low = _history.LastOf(Math.Max(query.After, state.Compacted));
        _high = _history.LastOf(Math.Min(query.UpTo, state.Revision));
    }

    /// <summary>The page for those revisions of the query that are applied and not compacted. Only its first item can
    /// exceed the size limit.</summary>
    public static HistoryPage Answer(KeyValueState state, KeyRange range, HistoryQuery query, long maxBytes)
    {
        var page = query.Question switch
        {
            HistoryQuestion.Revisions => new HistoryQueries(state, range, query, maxBytes).Revisions(),
            HistoryQuestion.Changes => new HistoryQueries(state, range, query, maxBytes).Changes(query.KeysOnly),
            HistoryQuestion.RevisionAt when state.RevisionAt(query.Time) is var (earliest, latest) =>
                new HistoryPage { Earliest = earliest, Latest = latest },
            _ => new HistoryPage(),
        };
        var oldest = Math.Max(state.Compacted, 1);
        return page with { OldestRevision = oldest, OldestTime = HistoryCodec.TimeOf(state.StampOf(oldest).Time) };
    }

    /// <summary>The entry of a revision, without its counts.</summary>
    public static HistoryEntry EntryOf(long revision, RevisionStamp stamp, Key firstKey) =>
        new(revision, HistoryCodec.TimeOf(stamp.Time), stamp.User, (ChangeCause)stamp.Cause, 0, 0, 0, firstKey)
        {
            Author = (ChangeAuthor)stamp.Author,
        };

    private HistoryPage Revisions()
    {
        if (_range.Single is null && NewestInList() is { } newest) return Summarize(newest);
        var changes = new List<long>();
        Key covered = default;
        foreach (var (key, last) in _state.Keys.LastChanges(_range))
        {
            if (_steps++ >= MaxSteps) return Summarize(changes) with { More = true, LastKey = covered };
            covered = key;
            if (ReservedPrefix.Begins(key)) continue;
            // One more than the limit shows which revision is omitted.
            var enough = changes.Count + _limit + 1;
            for (var change = LastInQuery(last); change > _low && changes.Count < enough; change = Previous(change))
                if (Counts(change)) changes.Add(change);
        }

        return Summarize(changes);
    }

    // The changes of the page's revisions, and one of the next; null if they are too far apart.
    private List<long>? NewestInList()
    {
        var changes = new List<long>();
        var (revisions, current) = (0, 0L);
        for (var change = _high; change > _low && revisions <= _limit; change--)
        {
            if (_high - change == MaxSteps) return null;
            var (revision, key, _) = _history[change];
            if (!_range.Contains(key) || ReservedPrefix.Begins(key) || !Counts(change)) continue;
            if (revision != current) (revisions, current) = (revisions + 1, revision);
            changes.Add(change);
        }

        return changes;
    }

    private bool Counts(long change) => _history.KindOf(change) != ChangeKind.None;

    private HistoryPage Summarize(List<long> changes)
    {
        changes.Sort();
        var entries = new List<HistoryEntry>();
        for (var i = changes.Count - 1; i >= 0;)
        {
            var (revision, first, _) = _history[changes[i]];
            long created = 0, changed = 0, deleted = 0;
            for (; i >= 0 && _history[changes[i]] is var change && change.Revision == revision; i--)
            {
                if (change.Key < first) first = change.Key;
                var kind = _history.KindOf(changes[i]);
                if (kind == ChangeKind.Deleted) deleted++;
                else if (kind == ChangeKind.Changed) changed++;
                else created++;
            }

            var entry = EntryOf(revision, _state.StampOf(revision), first);
            if (!Fits(entries.Count, HistoryCodec.SizeOf(entry)))
                return new HistoryPage { Entries = entries, Omitted = revision };
            entries.Add(entry with { Created = created, Changed = changed, Deleted = deleted });
        }

        return new HistoryPage { Entries = entries };
    }

    private HistoryPage Changes(bool keysOnly)
    {
        var changes = new List<KeyChange>();
        var cut = new HistoryPage { Changes = changes, More = true };
        var isShort = _range.Single is null && _high - _low <= MaxItems;
        Key covered = default;
        foreach (var (key, newest) in isShort ? LastChangesInList() : _state.Keys.LastChanges(_range))
        {
            if (_bytesLeft < 0) return cut;
            if (_steps++ >= MaxSteps) return cut with { LastKey = covered };
            covered = key;
            var last = LastInQuery(newest);
            if (last <= _low || ReservedPrefix.Begins(key)) continue;
            var first = last;
            while (Previous(first) is var previous && previous > _low) first = previous;
            var change = new KeyChange(key, VersionOf(_history[first].Before), VersionOf(_state.Keys.After(last, key)));
            if (!Fits(changes.Count, HistoryCodec.SizeOf(change))) return cut;
            changes.Add(change);
        }

        return new HistoryPage { Changes = changes };

        KeyValue? VersionOf(KeyRecord? record) => record?.ToKeyValue(withValue: !keysOnly);
    }

    private IEnumerable<(Key Key, long Change)> LastChangesInList()
    {
        var last = new SortedDictionary<Key, long>();
        for (var change = _low + 1; change <= _high; change++)
            if (_history[change].Key is var key && _range.Contains(key)) last[key] = change;
        return last.Select(pair => (pair.Key, pair.Value));
    }

    private bool Fits(int items, int bytes) => (_bytesLeft -= bytes) >= 0 && items < _limit || items == 0;

    private long LastInQuery(long change)
    {
        while (change > _high) change = Previous(change);
        return change;
    }

    private long Previous(long change)
    {
        _steps++;
        return _history.Previous(change);
    }
}
