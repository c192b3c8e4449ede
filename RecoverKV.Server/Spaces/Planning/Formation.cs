using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Decides when a new space has enough replicas to open, and when to give it up. A space that it replaces is
/// out of service meanwhile. Not thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="bytes">The size of its data.</param>
internal sealed class Formation(TimeProvider time, long bytes)
{
    // Longer than the start of a replica on a busy node.
    private static readonly TimeSpan Absence = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, double> _best = [];
    private long _progressAt = time.GetTimestamp();

    /// <summary>A replica that responds, with the part of the data that it has.</summary>
    public sealed record Replica(string Node, bool IsReady, double Progress);

    /// <summary>For how long a step may show no progress, such as the check or the loading of a file.</summary>
    public static TimeSpan Patience(long bytes) => TimeSpan.FromSeconds(30 + Math.Min(bytes / 2e6, 86_400));

    /// <exception cref="SpaceException">The replicas make no progress.</exception>
    public bool IsComplete(SpaceRecord space, List<Replica> replicas)
    {
        foreach (var replica in replicas)
        {
            // A node that starts over again and again makes none.
            var progress = replica.IsReady ? double.MaxValue : replica.Progress;
            if (progress > _best.GetValueOrDefault(replica.Node))
                (_best[replica.Node], _progressAt) = (progress, time.GetTimestamp());
        }

        var missing = space.Nodes.Except(replicas.Where(one => one.IsReady).Select(one => one.Node)).ToList();
        if (missing.Count == 0) return true;
        // In an open space replicas start as joining nodes, which a founder can do only if it has the roster.
        var hasQuorum = space.Phase == SpacePhase.Restoring && 2 * missing.Count < space.Nodes.Length;
        var limit = hasQuorum && !replicas.Exists(one => missing.Contains(one.Node)) ? Absence : Patience(bytes);
        if (time.GetElapsedTime(_progressAt) < limit) return false;
        return hasQuorum ? true : throw new SpaceException(
            SpaceError.Unavailable, $"the replicas on {string.Join(", ", missing)} did not start in time");
    }
}
