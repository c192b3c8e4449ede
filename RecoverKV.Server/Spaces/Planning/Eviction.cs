namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Which kept stores give way on a node. Lists have the oldest first. It has no state, clock or I/O.</summary>
internal static class Eviction
{
    /// <summary>With fewer free bytes, not even the journals can be written.</summary>
    public const long MinFree = 1024 * 1024;

    /// <summary>The amounts of free space at which something works again: all spaces can grow, one more replica can
    /// write its checkpoint, or the journals can be written.</summary>
    /// <param name="needed">With less, the node is short.</param>
    /// <param name="reserve">The volume's reserve. A full replica needs two.</param>
    /// <param name="claims">What the next checkpoint of each replica may add.</param>
    public static IEnumerable<long> Goals(long needed, long reserve, IEnumerable<long> claims) =>
        claims.Select(claim => Math.Min(needed, claim + 2 * reserve)).Append(needed).Append(MinFree);

    /// <summary>All that may go while a shortage grows to this size, at whatever pace.</summary>
    public static List<T> AtRisk<T>(IEnumerable<T> kept, Func<T, long> size, long missing)
    {
        List<T> oldest = [];
        foreach (var store in kept)
        {
            if (missing <= 0) break;
            oldest.Add(store);
            missing -= size(store);
        }

        return oldest;
    }

    /// <summary>Those that go now: enough for the highest goal that can be reached, and none that it can do
    /// without.</summary>
    /// <param name="kept">The stores.</param>
    /// <param name="size">What each frees.</param>
    /// <param name="shortfalls">The bytes that are missing for each of the <see cref="Goals"/>.</param>
    public static List<T> Choose<T>(List<T> kept, Func<T, long> size, IEnumerable<long> shortfalls)
    {
        var total = kept.Sum(size);
        var missing = shortfalls.Where(bytes => bytes <= total).Append(0).Max();
        var chosen = AtRisk(kept, size, missing);
        var excess = chosen.Sum(size) - missing;
        for (var i = chosen.Count - 1; i >= 0; i--)
        {
            if (size(chosen[i]) > excess) continue;
            excess -= size(chosen[i]);
            chosen.RemoveAt(i);
        }

        return chosen;
    }
}
