namespace RecoverKV.Client;

/// <summary>What a revert does with a key.</summary>
public enum RevertAction
{
    /// <summary>Puts its old value.</summary>
    Restore = 0,

    /// <summary>Deletes it, because it did not exist then.</summary>
    Delete = 1,

    /// <summary>Leaves it alone, because it has changed since.</summary>
    SkipChanged = 2,

    /// <summary>Leaves it alone, because it had or has a lease or a time to live. A key that was permanent is restored
    /// instead, if the range is that key alone.</summary>
    SkipLeased = 3,
}

/// <summary>A key that differs from the target of a revert.</summary>
/// <param name="Key">The key.</param>
/// <param name="Action">What the revert does with it.</param>
/// <param name="Value">The value to restore. It is empty for other actions.</param>
public readonly record struct RevertStep(Key Key, RevertAction Action, ReadOnlyMemory<byte> Value = default)
{
    /// <summary>The uid that the key had when the step was planned; 0 if it was absent.</summary>
    internal long Uid { get; init; }

    internal bool IsWrite => Action is RevertAction.Restore or RevertAction.Delete;

    /// <summary>Its share of a write, as <see cref="Limits"/> counts it.</summary>
    internal int Bytes => Key.Length + Value.Length + 32;
}

/// <summary>The number of keys for each <see cref="RevertAction"/>.</summary>
/// <param name="Restored">The keys that get their old value.</param>
/// <param name="Deleted">The keys that are deleted.</param>
/// <param name="Changed">The keys that are left alone because they have changed since.</param>
/// <param name="Leased">The keys that are left alone because of a lease or a time to live.</param>
public readonly record struct RevertCounts(long Restored, long Deleted, long Changed, long Leased)
{
    internal RevertCounts Add(RevertAction action) => action switch
    {
        RevertAction.Restore => this with { Restored = Restored + 1 },
        RevertAction.Delete => this with { Deleted = Deleted + 1 },
        RevertAction.SkipChanged => this with { Changed = Changed + 1 },
        _ => this with { Leased = Leased + 1 },
    };
}

/// <summary>What a revert has done.</summary>
/// <param name="Counts">The numbers of keys. Those in <paramref name="Raced"/> count as changed.</param>
/// <param name="Skipped">The first 1,000 keys that the plan left alone.</param>
/// <param name="Raced">The first 1,000 keys that were left alone because they changed after the plan.</param>
/// <param name="FirstRevision">The first revision that it wrote, or 0 if it wrote none.</param>
/// <param name="LastRevision">The last revision that it wrote. If that is the first, the revert was atomic.</param>
public sealed record RevertResult(
    RevertCounts Counts, IReadOnlyList<RevertStep> Skipped, IReadOnlyList<Key> Raced, long FirstRevision,
    long LastRevision)
{
    internal const int MaxListed = 1000;
}
