namespace RecoverKV.Client.Contracts;

/// <summary>What a <see cref="HistoryQuery"/> asks for, besides how far back the key history reaches.</summary>
internal enum HistoryQuestion
{
    /// <summary>Nothing else.</summary>
    Window = 0,

    /// <summary>The newest revisions that changed the range.</summary>
    Revisions = 1,

    /// <summary>The keys that were written, in ascending order.</summary>
    Changes = 2,

    /// <summary>The revision at a time.</summary>
    RevisionAt = 3,
}

/// <summary>Turns a <see cref="ScanRequest"/> into a read of the history of its range.</summary>
/// <param name="Question">What is asked.</param>
/// <param name="After">Only revisions above this one count.</param>
/// <param name="UpTo">Only revisions up to this one count.</param>
/// <param name="Limit">The most entries or changes; the node may send fewer.</param>
/// <param name="KeysOnly">Whether changes come without values.</param>
/// <param name="Time">The time in Unix seconds, for <see cref="HistoryQuestion.RevisionAt"/>.</param>
internal sealed record HistoryQuery(
    HistoryQuestion Question, long After = 0, long UpTo = 0, int Limit = 0, bool KeysOnly = false, long Time = 0)
{
    /// <summary>Whether the user also needs the permission to write the whole range. For
    /// <see cref="HistoryQuestion.Window"/>, that is then the only one needed.</summary>
    public bool AsWriter { get; init; }
}

/// <summary>The response to a <see cref="HistoryQuery"/>, for the first keys of its range.</summary>
internal sealed record HistoryPage
{
    /// <inheritdoc cref="HistoryResult.OldestRevision"/>
    public long OldestRevision { get; init; }

    /// <inheritdoc cref="HistoryResult.OldestTime"/>
    public DateTimeOffset? OldestTime { get; init; }

    /// <summary>Newest first. They count only the keys that the page covers.</summary>
    public IReadOnlyList<HistoryEntry> Entries { get; init; } = [];

    /// <summary>The newest revision that did not fit in <see cref="Entries"/>; 0 if all did.</summary>
    public long Omitted { get; init; }

    /// <summary>Each key as of the query's two revisions. It can be absent at both.</summary>
    public IReadOnlyList<KeyChange> Changes { get; init; } = [];

    /// <summary>Whether the range has keys that the page does not cover.</summary>
    public bool More { get; init; }

    /// <summary>With <see cref="More"/>, the last key covered. It is empty if it is that of the last change, since a
    /// frame may have no space for a second copy.</summary>
    public Key LastKey { get; init; }

    /// <summary>The lowest revision that can have been current at the time; 0 if it may be compacted.</summary>
    public long Earliest { get; init; }

    /// <summary>The highest revision that can have been current at the time.</summary>
    public long Latest { get; init; }

    public UndoRoom Room { get; init; }

    /// <inheritdoc cref="HistoryResult.CompactedRevision"/>
    /// <remarks>It is 0 if it equals <see cref="OldestRevision"/>.</remarks>
    public long Compacted { get; init; }

    /// <summary>This page from memory, of a replica whose history files begin after a revision.</summary>
    public HistoryPage Reaching(long revision, DateTimeOffset? time) => revision < OldestRevision
        ? this with { OldestRevision = revision, OldestTime = time, Compacted = OldestRevision }
        : this;
}
