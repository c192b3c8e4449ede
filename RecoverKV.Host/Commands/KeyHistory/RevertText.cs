using System.CommandLine;
using System.Text.Json;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary>Prints the plan and the result of a revert.</summary>
internal sealed class RevertText(
    Terminal terminal, ParseResult parsed, ByteForm form, RevertPlan plan, RevertTarget target)
{
    private const int PreviewedWrites = 20;

    /// <summary>What completes an interrupted run. A time such as 10m means another revision by then.</summary>
    public string Again =>
        $"the same command{(target.Time is null ? "" : $" with --to-revision {plan.Revision} for --to-time")}";

    private IEnumerable<RevertStep> Skipped =>
        plan.Counts is { Changed: 0, Leased: 0 } ? [] : plan.Steps.Where(step => !step.IsWrite);

    /// <summary>The summary. It has a sample of the plan in a dry run, and if a question follows.</summary>
    public ChangeSummary Summary(string space, Guid cluster, Guid source, string? url, bool asks)
    {
        var (counts, point) = (plan.Counts, $"{(target.IsUndo ? "before" : "at")} revision {plan.Revision}");
        var origin = plan.IsResumed ? "the plan of an interrupted run" : url ?? "the key history";
        return new ChangeSummary(
            "revert", space, counts.Deleted > 0 ? new(space, cluster, counts.Deleted, $"absent {point}") : null,
            new(space, source, counts.Restored, $"{point}, from {origin}"))
        {
            Details = Details(asks),
            Warnings = source == cluster ? [] : [$"the archive is of the cluster {source}, not of this one, {cluster}"],
            WriteDetails = json => Write(json, counts, plan.IsAtomic, Skipped),
        };
    }

    public void Print(RevertResult result)
    {
        var counts = result.Counts;
        var skipped = result.Raced.Select(key => new RevertStep(key, RevertAction.SkipChanged)).Concat(Skipped);
        if (!JsonOutput.IsRequested(parsed))
            foreach (var step in skipped) terminal.Out.WriteLine($"skipped {Describe(step)}");
        var line = $"restored {counts.Restored}, deleted {counts.Deleted}, skipped {counts.Changed + counts.Leased}";
        JsonOutput.Print(terminal, parsed, line, json =>
        {
            Write(json, counts, result.FirstRevision == result.LastRevision, skipped);
            json.WriteNumber("firstRevision", result.FirstRevision);
            json.WriteNumber("lastRevision", result.LastRevision);
        });
    }

    private IEnumerable<(string, string)> Details(bool asks)
    {
        var writes = plan.Counts.Restored + plan.Counts.Deleted;
        yield return ("writes", writes == 0 ? "nothing"
            : plan.IsAtomic ? "one atomic transaction"
            : $"several transactions, so it is not atomic; {Again} completes an interrupted run");
        if (plan.IsResumed)
            yield return ("keeps", "all writes since the interrupted run began; the run after this one plans anew");
        var isDryRun = ChangeSummary.IsDryRun(parsed);
        if (!isDryRun && !asks) yield break;
        foreach (var step in plan.Steps.Where(step => step.IsWrite).Take(PreviewedWrites))
            yield return (step.Action == RevertAction.Delete ? "deletes" : "puts", HistoryText.Show(step.Key, form));
        if (writes > PreviewedWrites) yield return ("", $"... and {HistoryText.Keys(writes - PreviewedWrites)}");
        foreach (var step in isDryRun ? Skipped : []) yield return ("skips", Describe(step));
    }

    private string Describe(RevertStep step) =>
        $"{HistoryText.Show(step.Key, form)}: {(step.Action == RevertAction.SkipLeased ? "leased" : "changed since")}";

    private void Write(Utf8JsonWriter json, RevertCounts counts, bool isAtomic, IEnumerable<RevertStep> skipped)
    {
        json.WriteNumber("targetRevision", plan.Revision);
        json.WriteBoolean("atomic", isAtomic);
        json.WriteNumber("restored", counts.Restored);
        json.WriteNumber("deleted", counts.Deleted);
        json.WriteNumber("changed", counts.Changed);
        json.WriteNumber("leased", counts.Leased);
        json.WriteObjects("skipped", skipped.Take(RevertResult.MaxListed), step =>
        {
            json.WriteBytes("key", step.Key.Bytes, form);
            json.WriteString("reason", step.Action == RevertAction.SkipLeased ? "leased" : "changed");
        });
    }
}
