namespace RecoverKV.Client;

/// <summary>The revisions that changed a range, and how far back the key history reaches.</summary>
/// <param name="Entries">The revisions, newest first.</param>
/// <param name="More">Whether the limit left out older entries.</param>
/// <param name="Revision">The current revision when the call began.</param>
/// <param name="OldestRevision">The oldest revision that can still be read. Only later ones are listed.</param>
/// <param name="OldestTime">When that revision was written, or null if that is unknown.</param>
public sealed record HistoryResult(
    IReadOnlyList<HistoryEntry> Entries, bool More, long Revision, long OldestRevision, DateTimeOffset? OldestTime)
{
    /// <summary>How large a delete the key history can keep. Set by <see cref="HistoryReader.WindowAsync"/>.</summary>
    internal DeleteRoom DeleteRoom { get; init; }
}
