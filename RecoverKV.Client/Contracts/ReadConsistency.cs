namespace RecoverKV.Client.Contracts;

/// <summary>The consistency level of a read.</summary>
public enum ReadConsistency
{
    /// <summary>
    /// The read reflects every write that was acknowledged, and every value that was read, before it began.
    /// </summary>
    Linearizable = 0,

    /// <summary>
    /// The read returns what one node has applied, however old that is. The result has an upper bound on its age.
    /// </summary>
    Stale = 1,

    /// <summary>
    /// The read is linearizable if the node can serve it that way. Otherwise, with <c>recoverkv.on-partition =
    /// available</c>, a node that cannot reach any peer returns its local data and marks the result with a non-zero
    /// age. This level is not allowed for scans and ranges.
    /// </summary>
    Available = 2,
}
