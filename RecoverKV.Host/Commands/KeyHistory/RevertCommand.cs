using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Host.Loading;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary><c>revert KEY [--prefix] --revision N[..M]|--to-revision N|--to-time TIME [--from URL]</c></summary>
internal sealed class RevertCommand
{
    // A plan that overwrites or deletes more keys than this needs a confirmation.
    private const int FewKeys = 10;

    private readonly Option<RevertTarget?> _revision = new("--revision")
    {
        Description = "Take back what this revision did, or the revisions N to M. Keys that have changed since are "
            + "left alone.",
        HelpName = "N[..M]",
        CustomParser = ParseRevisions,
    };

    private readonly Option<long> _toRevision =
        Arguments.Revision("--to-revision", "Return the keys to their state at this revision.");

    private readonly Option<string?> _toTime = Arguments.Text(
        "--to-time", "TIME",
        "Return the keys to their state at this time, such as 2026-03-01T14:30:00Z, or this long ago, such as 10m.");

    private readonly Option<bool> _yes = Arguments.Flag("--yes", "Do not ask for confirmation.");

    private readonly CommandContext _context;
    private readonly Command _command;
    private readonly HistoryArguments _keys;

    private RevertCommand(CommandContext context)
    {
        _context = context;
        _command = context.NewCommand("revert", "Take back a change, or return keys to an earlier state", parsed =>
        {
            var (range, target) = (_keys!.RangeOf(parsed), TargetOf(parsed));
            return (client, cancellation) => RunAsync(parsed, client, range, target, cancellation);
        }, timeout: 60);
        _keys = new HistoryArguments(
            context, _command, _revision, _toRevision, _toTime, ChangeSummary.NewOption(), _yes);
    }

    private Terminal Terminal => _context.Terminal;

    public static Command Create(CommandContext context) => new RevertCommand(context)._command;

    private static RevertTarget? ParseRevisions(ArgumentResult result)
    {
        var text = result.Tokens is [var token] ? token.Value : "";
        var parts = text.Split("..", 2);
        if (long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var first) && first > 0
            && long.TryParse(parts[^1], NumberStyles.None, CultureInfo.InvariantCulture, out var last) && last >= first)
            return RevertTarget.Undo(first, last);
        result.AddError($"--revision: expected a revision (a positive integer) or FIRST..LAST, got \"{text}\"");
        return null;
    }

    private RevertTarget TargetOf(ParseResult parsed)
    {
        var target = (parsed.GetValue(_revision), parsed.GetValue(_toRevision), parsed.GetValue(_toTime)) switch
        {
            ({ } revisions, 0, null) => revisions,
            (null, not 0 and var revision, null) => RevertTarget.ToRevision(revision),
            (null, 0, { } time) => RevertTarget.ToTime(PastedTime.Parse(time, DateTimeOffset.UtcNow, _toTime.Name)),
            _ => throw new UsageException(
                "specify exactly one of --revision, --to-revision and --to-time; `history` lists the revisions"),
        };
        if (target.Last > target.Revision && _keys.Url(parsed) is not null)
            throw new UsageException("with --from, --revision takes only one revision; use --to-revision");
        var own = Path.GetDirectoryName(Shell.History.DefaultFile);
        return target with { ResumeDirectory = Path.IsPathRooted(own) ? Path.Combine(own, "reverts") : null };
    }

    private async Task<int> RunAsync(
        ParseResult parsed, RecoverKvClient client, KeyRange range, RevertTarget target, CancellationToken cancellation)
    {
        var cluster = (await client.ReadViewAsync(ReadConsistency.Stale, cancellation)).Cluster;
        using var progress = new StepProgress(Terminal);
        if (_keys.Url(parsed) is null) return await RevertAsync(cluster, null);
        var present = await client.History.PresentAsync(range, cancellation);
        return await _keys.UseArchiveAsync(parsed, cluster, (archive, inventory) => RevertAsync(
            archive.Cluster,
            new(archive, inventory, progress.Show, progress.Warn)
            {
                Present = archive.Cluster == cluster ? present : null,
            }), cancellation);

        async Task<int> RevertAsync(Guid source, ArchiveHistory? archive)
        {
            progress.Show("planning", 0);
            using var plan = await PlanAsync(archive);
            progress.Clear();
            if (target.IsUndo && plan.Counts == default && !plan.IsResumed && !(archive?.HasFoundChanges
                ?? await client.History.ChangesAsync(range, plan.Revision - 1, target.Last, true, cancellation)
                    .AnyAsync(cancellation)))
            {
                var what = target.Last > plan.Revision ? $"revisions {plan.Revision}.." : "revision ";
                progress.Report(
                    $"{what}{target.Last} changed no key {(_keys.IsPrefix(parsed) ? "with the prefix" : "named")} "
                    + $"{_keys.Key.Name(parsed)}; see `history`");
                return ExitCode.Negative;
            }

            var edit = new KeyEdit(_keys.Key.KeyOf(parsed), _keys.IsPrefix(parsed)) { Size = plan.Size };
            var text = new RevertText(Terminal, parsed, _keys.Key.FormOf(parsed), plan, target);
            var question = parsed.GetValue(_yes) || !Confirmation.IsPossible(Terminal) ? null
                : source != cluster ? "Revert with another cluster's data?"
                : plan.Size.Replaced > FewKeys ? $"Overwrite or delete {HistoryText.Keys(plan.Size.Replaced)}?"
                : null;
            var summary = text.Summary(client.Space, cluster, source, _keys.Url(parsed), question is not null);
            // The quota counts a write with its whole size, even if it replaces as much.
            var shortage = WriteCheck.Shortage(
                plan.IsAtomic ? plan.Size.NewBytes : plan.Size.Growth,
                await WriteCheck.RequireAsync(client, range, cancellation));
            if (shortage is not null && ChangeSummary.IsDryRun(parsed)) throw new StoreFullException(shortage);
            if (shortage is not null) summary = summary with { Warnings = [.. summary.Warnings, shortage] };
            if (!(await UndoVerdict.OfAsync(client, edit, cancellation)).AddTo(summary).Announce(Terminal, parsed))
                return Finish(parsed, target, plan.Counts);
            if (question is not null) await Confirmation.AskAsync(Terminal, question, cancellation);
            edit = edit with { Started = DateTimeOffset.UtcNow };
            var code = await CommitAsync(parsed, target, plan, text, cancellation);
            await UndoHint.PrintAsync(_context, parsed, client, edit with
            {
                First = plan.Progress.FirstRevision,
                Last = plan.Progress.LastRevision,
                Revisions = plan.Run!.Revisions,
                IsUncertain = plan.Run.IsUncertain,
            });
            return code;
        }

        async Task<RevertPlan> PlanAsync(ArchiveHistory? archive)
        {
            try
            {
                return await client.PlanRevertAsync(range, target with { Source = archive }, cancellation);
            }
            catch (CompactedException e) when (archive is null)
            {
                throw new NotDoneException($"{e.Message} If the cluster has an archive, add --from URL.", e);
            }
        }
    }

    private async Task<int> CommitAsync(
        ParseResult parsed, RevertTarget target, RevertPlan plan, RevertText text, CancellationToken cancellation)
    {
        var total = plan.Counts.Restored + plan.Counts.Deleted;
        RevertResult result;
        try
        {
            var commit = LoadProgress.ShowAsync(
                Terminal, total, Done, Done,
                () => InterruptSource.RunAsync("the revert is incomplete", plan.CommitAsync, cancellation));
            result = await (plan.IsAtomic ? commit.OrHistoryAsync() : commit);
        }
        catch (Exception e) when (!plan.IsAtomic && e is RecoverKvException or CommandFailedException)
        {
            Terminal.Error.WriteLine(
                $"{Failures.Prefix}{Failures.Describe(e).TrimEnd('.')}; {Done()} of {total} keys are done, and "
                + $"{text.Again} completes the revert"
                + (plan.SavedPath is { } path ? $"; until then, {path} holds the old values" : ""));
            return Failures.CodeOf(e);
        }

        text.Print(result);
        return Finish(parsed, target, result.Counts);

        long Done() => plan.Progress.Counts.Restored + plan.Progress.Counts.Deleted;
    }

    private int Finish(ParseResult parsed, RevertTarget target, RevertCounts counts)
    {
        if (counts.Changed > 0 && target.IsUndo)
            Terminal.Error.WriteLine(
                $"{Failures.Prefix}to take back the later changes too, use --to-revision {target.Revision - 1}");
        // A prefix often has locks or registrations, which their owners renew.
        return counts.Changed > 0 || counts.Leased > 0 && !_keys.IsPrefix(parsed) ? ExitCode.Negative : ExitCode.Done;
    }
}
