namespace RecoverKV.Chaos.Cluster;

/// <summary>A node's replica began anew from its disk, at some time between two readings of
/// <see cref="Load.MonotonicClock"/>.</summary>
internal sealed record Restart(int Node, long Earliest, long Latest)
{
    // How long a line may take from a node to the run, including a pause of the node.
    private const long LogDelay = 10_000_000_000;

    /// <summary>A process is about to be started, and the previous one has ended.</summary>
    public static Restart OfProcess(int node, long at) => new(node, at, at);

    /// <summary>A line about a restart within the process has been read.</summary>
    public static Restart Logged(int node, long at) => new(node, at - LogDelay, at);
}
