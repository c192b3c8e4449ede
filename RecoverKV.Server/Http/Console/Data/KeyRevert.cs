using RecoverKV.Client;

namespace RecoverKV.Server.Http.WebConsole;

/// <summary>Previews or commits a revert. The node keeps nothing in between: both calls plan it, and leave alone the
/// keys that were written after the revision that the page showed.</summary>
internal static class KeyRevert
{
    /// <summary>The size of the largest plan, unless one value may be larger.</summary>
    public const int MaxPlanBytes = 8 * 1024 * 1024;

    /// <param name="Revision">The revision to take back, or to return to.</param>
    /// <param name="IsUndo">Whether to take it back.</param>
    /// <param name="Seen">The revision up to which the page showed the history.</param>
    /// <param name="IsPreview">Whether to write nothing.</param>
    /// <param name="Prefix">What the keys start with.</param>
    /// <param name="Key">The only key, in place of a prefix.</param>
    public sealed record Revert(
        long Revision, bool IsUndo, long Seen, bool IsPreview, string Prefix = "", string? Key = null);

    /// <summary>It lists the first keys that are left alone, and in a preview the first that are written.</summary>
    public sealed record Outcome(RevertCounts Counts, bool IsAtomic, IReadOnlyList<Step> Keys);

    public sealed record Step(string Key, RevertAction Action);

    /// <summary>Only <paramref name="stopping"/> interrupts the writes, so that closing the page does not leave a
    /// revert half done.</summary>
    public static async Task<Outcome> RunAsync(
        RecoverKvClient client, Revert request, long maxPlanBytes, CancellationToken ended, CancellationToken stopping)
    {
        var revision = KeyHistory.Checked(request.Revision);
        var target = request.IsUndo ? RevertTarget.Undo(revision) : RevertTarget.ToRevision(revision);
        target = target with { UnchangedSince = KeyHistory.Checked(request.Seen), MaxBytesInMemory = maxPlanBytes };
        using var plan = await client.PlanRevertAsync(KeyHistory.RangeOf(request.Prefix, request.Key), target, ended);
        var skipped = First(plan.Steps.Where(step => !IsWrite(step)));
        if (request.IsPreview)
            return new Outcome(plan.Counts, plan.IsAtomic, [.. skipped, .. First(plan.Steps.Where(IsWrite))]);

        var result = await plan.CommitAsync(stopping);
        var raced = First(result.Raced.Select(key => new RevertStep(key, RevertAction.SkipChanged, default)));
        return new Outcome(result.Counts, plan.IsAtomic, [.. raced, .. skipped]);
    }

    private static bool IsWrite(RevertStep step) => step.Action is RevertAction.Restore or RevertAction.Delete;

    private static List<Step> First(IEnumerable<RevertStep> steps) =>
    [
        .. steps.Take(KeyHistory.Rows)
            .Select(step => new Step(KeyText.StartOf(step.Key.Bytes.Span, KeyHistory.ShownKeyBytes), step.Action)),
    ];
}
