using RecoverKV.Client.Reverts;

namespace RecoverKV.Client;

/// <summary>What a revert takes back: some revisions, or everything after a revision or a time.</summary>
public sealed record RevertTarget
{
    private RevertTarget(long revision, bool isUndo)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(revision, 1);
        (Revision, Last, IsUndo) = (revision, revision, isUndo);
    }

    private RevertTarget(DateTimeOffset time) => Time = time;

    /// <summary>If it is not 0, keys that were written after this revision are left alone. Set it to the
    /// <see cref="RevertPlan.ReadRevision"/> of an earlier plan that a person has confirmed.</summary>
    public long UnchangedSince { get; init; }

    internal long Revision { get; }

    /// <summary>The last revision that an undo takes back; <see cref="Revision"/> is the first.</summary>
    internal long Last { get; private init; }

    internal DateTimeOffset? Time { get; }

    internal bool IsUndo { get; }

    /// <summary>Where the old records come from; null for the cluster's key history.</summary>
    internal IRevertSource? Source { get; init; }

    /// <summary>The directory of <see cref="SavedPlan"/>s; null if no other process will complete the revert.</summary>
    internal string? ResumeDirectory { get; init; }

    /// <summary>If it is set, the plan uses no file, and a larger one is refused.</summary>
    internal long? MaxBytesInMemory { get; init; }

    /// <summary>Takes back the changes of one revision. Keys that have changed since are left alone.</summary>
    public static RevertTarget Undo(long revision) => new(revision, isUndo: true);

    /// <summary>Takes back the changes of consecutive revisions, whoever wrote them. Keys that have changed since the
    /// last of them are left alone.</summary>
    public static RevertTarget Undo(long first, long last)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(last, first);
        return Undo(first) with { Last = last };
    }

    /// <summary>Returns the keys to their state at a revision. Keys that were created later are deleted.</summary>
    public static RevertTarget ToRevision(long revision) => new(revision, isUndo: false);

    /// <summary>Returns the keys to their state at the end of the second that contains a time. A time
    /// before the first write is refused.</summary>
    public static RevertTarget ToTime(DateTimeOffset time) => new(time);
}
