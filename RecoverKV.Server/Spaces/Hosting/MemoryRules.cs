using RecoverKV.Actors.Configuration;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Which replicas a node has the memory to run. An in-sync replica needs no rule, because the sequencer
/// refuses what it cannot hold. Any other must take what its space has accepted without it.</summary>
/// <param name="Ceiling">Up to where all replicas together may grow.</param>
/// <param name="Heap">Up to where they may load the data that they have already.</param>
internal readonly record struct MemoryRules(long Ceiling, long Heap)
{
    private const long MiB = 1024 * 1024;

    /// <summary>The rules for a process with this heap limit, of which it needs a part for itself.</summary>
    public static MemoryRules For(MemoryBudget budget, long heap) =>
        new(budget.Ceiling, heap - Math.Max(24 * MiB, heap / 32));

    /// <summary>What is reserved for a replica that resumes. The margin keeps it from stopping again at once.</summary>
    public static long WithMargin(long bytes) => bytes + bytes / 8 + MiB;

    /// <summary>Whether a replica that is not in-sync must stop.</summary>
    /// <param name="bytes">Its size.</param>
    /// <param name="settled">Its size when it was opened, or last in-sync.</param>
    /// <param name="total">The size of all the node's replicas, this one included.</param>
    public bool MustStop(long bytes, long settled, long total) =>
        total > Heap || total > Ceiling && bytes > WithMargin(settled);

    /// <summary>The same for the replica without which the node cannot run. It may go closer to the limit.</summary>
    public bool MustStopVital(long bytes, long settled, long total) =>
        (this with { Ceiling = Math.Max(Ceiling, Heap / 8 * 7) }).MustStop(bytes, Math.Max(settled, 16 * MiB), total);

    /// <summary>Whether a stopped replica fits beside the others.</summary>
    public bool MayResume(long needed, long total) => total + WithMargin(needed) <= Ceiling;
}
