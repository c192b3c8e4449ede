namespace RecoverKV.Actors.Pool;

/// <summary>Tracks for how long nodes have been absent without interruption.</summary>
internal sealed class Absences
{
    private Dictionary<string, TimeSpan> _since = [];
    private TimeSpan _now;

    /// <summary>These nodes are absent now, and all others are not.</summary>
    public void Observe(TimeSpan now, IEnumerable<string> absent) => (_now, _since) =
        (now, absent.Distinct().ToDictionary(node => node, node => _since.GetValueOrDefault(node, now)));

    /// <summary>Whether the node had been absent for this long at the last observation.</summary>
    public bool Lasts(string node, TimeSpan duration) =>
        _since.TryGetValue(node, out var since) && _now - since >= duration;
}
