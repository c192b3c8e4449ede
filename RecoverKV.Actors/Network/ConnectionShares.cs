namespace RecoverKV.Actors.Network;

/// <summary>
/// Shares a limited number of connections out among key spaces. A space gets another one only while it has fewer than
/// are free, so one space takes at most half, and the next at most half of the rest. The default space is not limited.
/// Thread-safe.
/// </summary>
internal sealed class ConnectionShares
{
    // What a space gets however few are free.
    private const int Least = 4;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _counts = [];

    /// <summary>The connections on all ports, which share the file descriptors.</summary>
    public static ConnectionShares OfProcess { get; } = new();

    public static string Refusal(string space) => $"the key space {space} has too many connections to this node";

    public bool Admits(string space, long free)
    {
        lock (_gate) return _counts.GetValueOrDefault(space) < Math.Max(Least, free);
    }

    public void Add(string space)
    {
        lock (_gate) _counts[space] = _counts.GetValueOrDefault(space) + 1;
    }

    public void Remove(string space)
    {
        lock (_gate)
        {
            if (--_counts[space] == 0) _counts.Remove(space);
        }
    }
}
