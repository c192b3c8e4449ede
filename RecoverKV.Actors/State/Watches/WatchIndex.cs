using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>
/// R14: finds the watches of a key. Almost all watches are on single keys or prefixes, which are in hash tables. Other
/// ranges are checked one by one. Not thread-safe.
/// </summary>
internal sealed class WatchIndex
{
    private readonly Dictionary<Key, HashSet<Watch>> _keys = [];

    // By the length of the prefix.
    private readonly SortedDictionary<int, Dictionary<Key, HashSet<Watch>>> _prefixes = [];
    private readonly HashSet<Watch> _ranges = [];

    public int Count { get; private set; }

    /// <summary>The number of watches that must be checked for every key.</summary>
    public int Ranges => _ranges.Count;

    public void Add(Watch watch)
    {
        Count++;
        if (TableFor(watch.Range, out var key) is not { } table) _ranges.Add(watch);
        else if (table.TryGetValue(key, out var others)) others.Add(watch);
        else table.Add(key, [watch]);
    }

    public void Remove(Watch watch)
    {
        Count--;
        if (TableFor(watch.Range, out var key) is not { } table)
        {
            _ranges.Remove(watch);
            return;
        }

        var others = table[key];
        others.Remove(watch);
        if (others.Count > 0) return;
        table.Remove(key);
        if (table.Count == 0 && table != _keys) _prefixes.Remove(key.Length);
    }

    /// <summary>Appends the watches of a key to the list.</summary>
    public void Find(Key key, List<Watch> watches)
    {
        FindHashed(key, watches);
        foreach (var watch in _ranges)
            if (watch.Range.Contains(key)) watches.Add(watch);
    }

    /// <summary>Removes and returns the watches of any of these keys. May reorder the keys.</summary>
    public List<Watch> Take(List<Key> keys)
    {
        var taken = new List<Watch>();
        foreach (var key in keys)
        {
            var next = taken.Count;
            FindHashed(key, taken);
            while (next < taken.Count) Remove(taken[next++]);
        }

        if (_ranges.Count > 0) keys.Sort();
        foreach (var watch in _ranges.ToArray())
        {
            var at = keys.BinarySearch(new Key(watch.Range.From));
            if (at < 0) at = ~at;
            if (at == keys.Count || !watch.Range.Contains(keys[at])) continue;
            Remove(watch);
            taken.Add(watch);
        }

        return taken;
    }

    private void FindHashed(Key key, List<Watch> watches)
    {
        if (_keys.TryGetValue(key, out var exact)) watches.AddRange(exact);
        foreach (var (length, table) in _prefixes)
        {
            if (length > key.Length) break;
            if (table.TryGetValue(new Key(key.Bytes[..length]), out var found)) watches.AddRange(found);
        }
    }

    /// <summary>Whether a watch of this range must be checked for every key.</summary>
    public static bool IsSlow(KeyRange range) => range.Single is null && !range.IsPrefix;

    private Dictionary<Key, HashSet<Watch>>? TableFor(KeyRange range, out Key key)
    {
        key = new Key(range.From);
        if (IsSlow(range)) return null;
        if (range.Single is not null) return _keys;
        if (!_prefixes.TryGetValue(key.Length, out var table)) _prefixes.Add(key.Length, table = []);
        return table;
    }
}
