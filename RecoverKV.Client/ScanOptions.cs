using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>Options for a scan.</summary>
public sealed record ScanOptions
{
    /// <summary>The keys to read. The default is all keys.</summary>
    public KeyRange Range { get; init; }

    /// <summary>Whether to scan in descending order.</summary>
    public bool Reverse { get; init; }

    /// <summary>The maximum number of items, or null for no limit.</summary>
    public long? Limit { get; init; }

    /// <summary>
    /// Resumes the scan after this key, in the direction of the scan. Pass the last key that an earlier scan returned.
    /// </summary>
    public Key? After { get; init; }

    /// <summary>
    /// The revision at which all pages are read. It must not have been compacted. With 0, the default, it is the
    /// current revision when the first page is read.
    /// </summary>
    public long Revision { get; init; }

    /// <summary>
    /// Whether each page shows the keys as they are when it is read. No compaction can fail such a scan, but it may
    /// show a part of a transaction. It has no effect if <see cref="Revision"/> is set.
    /// </summary>
    public bool AllowMixedRevisions { get; init; }

    /// <summary>The consistency level of each page. <see cref="ReadConsistency.Available"/> is not allowed.</summary>
    public ReadConsistency Consistency { get; init; }

    /// <summary>
    /// The id of the only node to read from, or null for any node. Setting it requires
    /// <see cref="ReadConsistency.Stale"/>.
    /// </summary>
    public string? Node { get; init; }
}
