using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Reverts;

/// <summary>All that decides what a revert does with one key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Old">The version to return to; null if the key was absent.</param>
/// <param name="Now">The present version; null if the key is absent.</param>
/// <param name="HasChanged">Whether it has a write that the revert must not take back.</param>
internal readonly record struct RevertCase(Key Key, KeyValue? Old, KeyValue? Now, bool HasChanged)
{
    /// <summary>The case of a write that was planned earlier.</summary>
    public static RevertCase Of(RevertStep step, KeyValue? now, bool hasChanged) => new(
        step.Key, step.Action == RevertAction.Restore ? new KeyValue(step.Key, step.Value, 0, 0, 0, 0, 0) : null, now,
        hasChanged || step.Uid != (now?.Uid ?? 0));

    /// <summary>Whether two versions have the same value and lease, or both are absent.</summary>
    public static bool AreAlike(KeyValue? a, KeyValue? b) =>
        a is null || b is null ? a == b : a.Lease == b.Lease && a.Value.Span.SequenceEqual(b.Value.Span);

    /// <summary>Whether a lease or a TTL keeps a revert from replacing one version with an older one.</summary>
    /// <remarks>Any leased key may be a lock. Even under its old lease, it would bring back a holder that has been
    /// replaced. Deleting or overwriting it would admit the next holder while the present one still works. But a key
    /// that was permanent, and that the revert names alone, has most likely got its lease by mistake.</remarks>
    public static bool IsLeased(KeyValue? old, KeyValue? now, bool isNamed) =>
        old is { Lease: not 0 } || (now is { Lease: not 0 } && (old is null || !isNamed));

    /// <summary>The step for the key; null if it is as it should be, as after an interrupted run.</summary>
    /// <param name="isNamed">Whether the revert's range is this key alone.</param>
    public RevertStep? Plan(bool isNamed = false)
    {
        if (AreAlike(Old, Now) || ReservedPrefix.Begins(Key)) return null;
        if (IsLeased(Old, Now, isNamed)) return new RevertStep(Key, RevertAction.SkipLeased);
        if (HasChanged) return new RevertStep(Key, RevertAction.SkipChanged);
        var action = Old is null ? RevertAction.Delete : RevertAction.Restore;
        return new RevertStep(Key, action, Old?.Value ?? default) { Uid = Now?.Uid ?? 0 };
    }
}
