using System.Globalization;
using RecoverKV.Chaos.History;
using RecoverKV.Chaos.Load;
using RecoverKV.Simulation.Linearizability;

namespace RecoverKV.Chaos.Coordination;

/// <summary>
/// Holds what one watcher is told against what must be (R14): in the order of revisions, nothing twice, nothing left
/// out, whatever nodes die. A key's versions have no gap, so what is missing shows at once; what has no successor shows
/// when it is compared with acknowledged writes and the store's end. Not thread-safe.
/// </summary>
internal sealed class WatchCheck
{
    private readonly Dictionary<string, WatchTold> _keys = [];
    private readonly Dictionary<(long Revision, int Key), WatchTold> _told = [];
    private readonly HashSet<string> _ofRevision = [];
    private readonly List<string> _wrong = [];
    private WatchTold _last = new(0, 0, null);

    /// <summary>What must not be.</summary>
    public IReadOnlyList<string> Wrong => _wrong;

    /// <summary>When it was told each change, in nanoseconds.</summary>
    public List<long> Times { get; } = [];

    /// <summary>The last revision that it was told of.</summary>
    public long Revision => _last.Revision;

    /// <summary>Where history was faster than it: from which revision on it lacks something, up to which one, and when
    /// it was told so.</summary>
    public List<(long From, long To, long At)> Compacted { get; } = [];

    /// <summary>When it was told of each key's end, of those that end with a lease.</summary>
    public Dictionary<string, long> Ended { get; } = [];

    /// <summary>When it was told of a key that ends with a lease, and is still there.</summary>
    public IEnumerable<string> Held => _keys.Keys.Where(EndsWithLease);

    /// <summary>Whether it was told of a key that is there.</summary>
    public bool Knows(string key) => _keys.ContainsKey(key);

    /// <summary>Up to this revision it has missed no change.</summary>
    public long CompleteUntil => Compacted.Count == 0 ? Revision : Compacted[0].From - 1;

    /// <summary>The keys of the load as of a revision.</summary>
    public IEnumerable<(int Key, long Value)> ValuesAt(long revision) => _told
        .Where(change => change.Key.Revision <= revision).GroupBy(change => change.Key.Key, change => change.Value)
        .Select(changes => (changes.Key, changes.MaxBy(change => change.Revision)!.Value)).Where(key => key.Value != 0);

    /// <summary>It was told something.</summary>
    public void Take(WatchTold told)
    {
        if (told.Key is null)
        {
            Compacted.Add((_last.Revision + 1, told.Revision, told.At));
            _keys.Clear();
            _last = told with { Revision = told.Revision - 1 };
            return;
        }

        Times.Add(told.At);
        if (told.Revision < _last.Revision || told.Revision == _last.Revision && _last.IsLast)
            Say(told, $"after revision {_last.Revision} was complete");
        if (told.Revision > _last.Revision && !_last.IsLast)
            Say(told, $"before revision {_last.Revision} was complete");
        if (told.Revision != _last.Revision) _ofRevision.Clear();
        if (!_ofRevision.Add(told.Key)) Say(told, "a second time");
        Follow(told);
        if (Words.TryNumber(told.Key, out var number)) _told[(told.Revision, number)] = told;
        _last = told;
    }

    /// <summary>What it was not told of the acknowledged writes.</summary>
    public IEnumerable<string> Missing(IEnumerable<HistoryEntry> history) =>
        from write in history
        where write is { Outcome: Outcome.Applied, Revision: > 0 } && !IsLacked(write.Revision)
        from change in write.Actions
        where change.Kind == ActionKind.Put || change.Kind == ActionKind.Delete && change.Observed != 0
        where !_told.TryGetValue((write.Revision, change.Key), out var told) || told.Value != change.Value
            || told.Uid != 0 && write.Uid != 0 && told.Uid != write.Uid
        select string.Create(CultureInfo.InvariantCulture,
            $"was not told of an acknowledged write, revision {write.Revision}, uid {write.Uid}: "
            + $"{write.ToOperation()}");

    /// <summary>Where the store is not what it was told last.</summary>
    /// <param name="dump">The values of all keys of the load at the end.</param>
    public IEnumerable<string> Differences(IReadOnlyDictionary<int, long> dump)
    {
        var values = dump.ToDictionary(d => Words.Key(d.Key).ToString(), d => d.Value);
        var known = _keys.Where(k => Words.TryNumber(k.Key, out _)).ToDictionary(k => k.Key, k => k.Value.Value);
        // What did not change since history was faster it does not know.
        var keys = Compacted.Count == 0 ? known.Keys.Union(values.Keys) : known.Keys;
        return keys.Where(k => known.GetValueOrDefault(k) != values.GetValueOrDefault(k)).Select(k => string.Create(
            CultureInfo.InvariantCulture,
            $"was told {known.GetValueOrDefault(k)} of {k} last, the store has {values.GetValueOrDefault(k)}"));
    }

    private void Follow(WatchTold told)
    {
        var before = _keys.GetValueOrDefault(told.Key!);
        // Of what it lacks it cannot know which version was before.
        if (before is null && Compacted.Count == 0 && told.Version != 1
            || before is not null && told.Version != 0 && told.Version != before.Version + 1)
            Say(told, $"and lacks what was before: it knows version {before?.Version ?? 0}");
        if (told.Key == Words.Token && told.Value < before?.Value)
            Say(told, $"with the fencing token {told.Value} after {before.Value}");
        if (told.Version > 0)
        {
            _keys[told.Key!] = told;
            return;
        }

        _keys.Remove(told.Key!);
        if (EndsWithLease(told.Key!)) Ended[told.Key!] = told.At;
    }

    private bool IsLacked(long revision) => Compacted.Any(c => revision >= c.From && revision < c.To);

    private void Say(WatchTold told, string what) => _wrong.Add(string.Create(CultureInfo.InvariantCulture,
        $"was told of {told.Key}, version {told.Version}, in revision {told.Revision} {what}"));

    private static bool EndsWithLease(string key) =>
        key.StartsWith(Words.Leases, StringComparison.Ordinal)
        || key.StartsWith(Words.Lock + "/", StringComparison.Ordinal);
}
