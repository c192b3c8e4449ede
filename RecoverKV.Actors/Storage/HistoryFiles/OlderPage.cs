using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Storage.HistoryFiles;

/// <summary>R13: extends a page from memory by the revisions in the history files. Its steps run one after the other,
/// and compactions continue between them.</summary>
/// <remarks>A change stores only the record that it replaced. The record that a key had at the query's last revision is
/// therefore in its first later change, which may be in memory or in the files, or else is the present one.</remarks>
/// <param name="range">The keys of the request.</param>
/// <param name="query">The request.</param>
/// <param name="page">Its result for the revisions in memory.</param>
/// <param name="present">The revision at which that was read.</param>
/// <param name="maxBytes">The approximate size limit of the page.</param>
internal sealed class OlderPage(KeyRange range, HistoryQuery query, HistoryPage page, long present, long maxBytes)
{
    private readonly HistoryQuery _query = query with { Limit = Math.Clamp(query.Limit, 1, HistoryQueries.MaxItems) };
    private readonly long _compacted = page.OldestRevision, _upTo = Math.Min(query.UpTo, present);
    private readonly SortedDictionary<Key, KeyChange> _changes = [];

    // The keys whose record at _upTo is not known yet, and the revision at which memory has been read for them.
    private readonly SortedSet<Key> _open = [];
    private long _readAt;

    // Null if the files have changed too much between the steps.
    private HistoryPage? _page = page;

    // The changes from this key on are incomplete.
    private Key? _end;

    /// <summary>The file at which a listing has stopped.</summary>
    public HistoryLostException? Lost { get; private set; }

    public static bool IsNeeded(HistoryQuery query, HistoryPage page) => query.Question switch
    {
        HistoryQuestion.RevisionAt => page.Earliest == 0,
        _ => Math.Max(query.After, 1) < page.OldestRevision && page.Omitted == 0,
    };

    /// <summary>The first step, off the strand.</summary>
    public void Read(IReadOnlyList<HistoryFile> files, CancellationToken stop)
    {
        if (files is not [var first, ..] || first.After >= _compacted || files[^1].Last < _compacted) return;
        var (reader, newer) = (new HistoryFilesReader(files, stop), _page!);
        _page = newer.Reaching(first.After, HistoryCodec.TimeOf(first.Time));
        var covered = !newer.More ? range : KeyRange.OfBounds(
            range.From, KeyRange.Only(newer.LastKey.Length > 0 ? newer.LastKey : newer.Changes[^1].Key).To);
        switch (_query.Question)
        {
            case HistoryQuestion.RevisionAt when reader.RevisionAt(_query.Time, _compacted) is var (low, high):
                _page = _page with { Earliest = low, Latest = newer.Latest < _compacted ? high : newer.Latest };
                break;
            case HistoryQuestion.Revisions:
                List(reader, files, covered);
                break;
            // Otherwise the client fails, or continues from the oldest revision.
            case HistoryQuestion.Changes when Math.Max(_query.After, 1) >= first.After:
                Compare(reader, covered);
                break;
        }
    }

    /// <summary>The second step, on the strand. Returns whether <see cref="ReadLater"/> must follow.</summary>
    public bool ReadMemory(KeyValueState state)
    {
        _readAt = Math.Max(_upTo, state.Compacted);
        var point = state.History.LastOf(_readAt);
        foreach (var key in _open)
            _changes[key] = _changes[key] with { After = state.Keys.Find(key, point)?.ToKeyValue(!_query.KeysOnly) };
        return _open.Count > 0 && _readAt > _upTo;
    }

    /// <summary>The third step, off the strand.</summary>
    public void ReadLater(IReadOnlyList<HistoryFile> files, CancellationToken stop)
    {
        if (files is not [var first, ..] || first.After > _upTo || files[^1].Last < _readAt)
        {
            _page = null;
            return;
        }

        var open = KeyRange.OfBounds(_open.Min.Bytes, KeyRange.Only(_open.Max).To);
        var (later, end) =
            new HistoryFilesReader(files, stop).FirstChanges(open, _upTo, _readAt, _query, maxBytes, _open.Contains);
        foreach (var (key, change) in later) _changes[key] = _changes[key] with { After = change.Before };
        _end = end ?? _end;
    }

    /// <summary>The page; null if the request must be repeated.</summary>
    public HistoryPage? Result()
    {
        if (_page is null || _changes.Count == 0) return _page;
        var (changes, bytes) = (new List<KeyChange>(), 0L);
        foreach (var change in _changes.Values)
        {
            bytes += HistoryCodec.SizeOf(change);
            if (change.Key >= _end || changes.Count == _query.Limit || bytes > maxBytes && changes.Count > 0) break;
            changes.Add(change);
        }

        return _end is null && changes.Count == _changes.Count
            ? _page with { Changes = changes }
            : _page with { Changes = changes, More = true, LastKey = default };
    }

    private void List(HistoryFilesReader reader, IReadOnlyList<HistoryFile> files, KeyRange covered)
    {
        var (entries, omitted) = (_page!.Entries.ToList(), 0L);
        var bytes = entries.Sum(entry => (long)HistoryCodec.SizeOf(entry));
        try
        {
            reader.Revisions(covered, Math.Max(_query.After, files[0].After), Math.Min(_upTo, _compacted), entry =>
            {
                bytes += HistoryCodec.SizeOf(entry);
                if (entries.Count == _query.Limit || bytes > maxBytes && entries.Count > 0) omitted = entry.Revision;
                else entries.Add(entry);
                return omitted == 0;
            });
        }
        catch (HistoryLostException e)
        {
            // Under load, the oldest file is evicted before a long listing reaches it.
            Lost = e;
            var next = files.SkipWhile(file => file.Path != e.File.Path).ElementAtOrDefault(1);
            _page = _page with
            {
                OldestRevision = Math.Min(e.File.Last, _compacted),
                OldestTime = HistoryCodec.TimeOf(next?.Time ?? 0),
            };
            entries.RemoveAll(entry => entry.Revision <= _page.OldestRevision);
        }

        _page = _page with { Entries = entries, Omitted = omitted };
    }

    private void Compare(HistoryFilesReader reader, KeyRange covered)
    {
        foreach (var change in _page!.Changes) _changes[change.Key] = change;
        (var older, _end) = reader.FirstChanges(covered, _query.After, Math.Min(_upTo, _compacted), _query, maxBytes);
        foreach (var (key, first) in older)
        {
            if (!_changes.TryGetValue(key, out var newer) && !first.EndsAbsent) _open.Add(key);
            _changes[key] = new KeyChange(key, first.Before, newer?.After);
        }
    }
}
