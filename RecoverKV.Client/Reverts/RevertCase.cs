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

    /// <summary>The step for the key; null if it is as it should be, as after an interrupted run.</summary>
    public RevertStep? Plan()
    {
        if (AreAlike(Old, Now) || ReservedPrefix.Begins(Key)) return null;
        // Any leased key may be a lock. Even under its old lease, it would bring back a holder that has been replaced.
        // Deleting or overwriting it would admit the next holder while the present one still works.
        if (Old is { Lease: not 0 } || Now is { Lease: not 0 }) return new RevertStep(Key, RevertAction.SkipLeased);
        if (HasChanged) return new RevertStep(Key, RevertAction.SkipChanged);
        var action = Old is null ? RevertAction.Delete : RevertAction.Restore;
        return new RevertStep(Key, action, Old?.Value ?? default) { Uid = Now?.Uid ?? 0 };
    }
}
