namespace RecoverKV.Client;

/// <summary>The revisions that changed a range, and how far back the key history reaches.</summary>
/// <param name="Entries">The revisions, newest first.</param>
/// <param name="More">Whether the limit left out older entries.</param>
/// <param name="Revision">The current revision when the call began.</param>
/// <param name="OldestRevision">The oldest revision that a revert can return to. Only later ones are listed.</param>
/// <param name="OldestTime">When that revision was written, or null if that is unknown.</param>
public sealed record HistoryResult(
    IReadOnlyList<HistoryEntry> Entries, bool More, long Revision, long OldestRevision, DateTimeOffset? OldestTime)
{
    /// <summary>The oldest revision for reads and watches. It is above <see cref="OldestRevision"/> if older changes
    /// are only on disk. <see cref="RecoverKvClient.GetChangesAsync"/> reads those too.</summary>
    public long CompactedRevision { get; init; } = OldestRevision;

    /// <summary>What the replica can promise.</summary>
    internal UndoRoom Room { get; init; }
}
