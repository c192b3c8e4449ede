using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Host.Loading;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands.KeyHistory;

/// <summary><c>revert KEY [--prefix] --revision N|--to-revision N|--to-time TIME [--from URL]</c></summary>
internal sealed class RevertCommand
{
    private readonly Option<long> _revision =
        Arguments.Revision("Take back what this revision did. Keys that have changed since are left alone.");

    private readonly Option<long> _toRevision =
        Arguments.Revision("--to-revision", "Return the keys to their state at this revision.");

    private readonly Option<string?> _toTime = Arguments.Text(
        "--to-time", "TIME",
        "Return the keys to their state at this time, such as 2026-03-01T14:30:00Z, or this long ago, such as 10m.");

    private readonly Option<bool> _yes =
        Arguments.Flag("--yes", "Allow an empty prefix, and do not ask before using another cluster's archive.");

    private readonly CommandContext _context;
    private readonly Command _command;
    private readonly HistoryArguments _keys;

    private RevertCommand(CommandContext context)
    {
        _context = context;
        _command = context.NewCommand("revert", "Take back a change, or return keys to an earlier state", parsed =>
        {
            var target = TargetOf(parsed);
            return (client, cancellation) => RunAsync(parsed, client, target, cancellation);
        }, timeout: 60);
        _keys = new HistoryArguments(
            context, _command, _revision, _toRevision, _toTime, ChangeSummary.NewOption(), _yes);
    }

    private Terminal Terminal => _context.Terminal;

    public static Command Create(CommandContext context) => new RevertCommand(context)._command;

    private RevertTarget TargetOf(ParseResult parsed)
    {
        // It usually is a variable that is not set.
        if (_keys.RangeOf(parsed).From.IsEmpty && !parsed.GetValue(_yes) && !ChangeSummary.IsDryRun(parsed))
            throw new UsageException("an empty prefix selects all keys; add --yes if you mean that");
        var target = (parsed.GetValue(_revision), parsed.GetValue(_toRevision), parsed.GetValue(_toTime)) switch
        {
            (not 0 and var revision, 0, null) => RevertTarget.Undo(revision),
            (0, not 0 and var revision, null) => RevertTarget.ToRevision(revision),
            (0, 0, { } time) => RevertTarget.ToTime(PastedTime.Parse(time, DateTimeOffset.UtcNow, _toTime.Name)),
            _ => throw new UsageException(
                "specify exactly one of --revision, --to-revision and --to-time; `history` lists the revisions"),
        };
        var own = Path.GetDirectoryName(Shell.History.DefaultFile);
        return target with { ResumeDirectory = Path.IsPathRooted(own) ? Path.Combine(own, "reverts") : null };
    }

    private async Task<int> RunAsync(
        ParseResult parsed, RecoverKvClient client, RevertTarget target, CancellationToken cancellation)
    {
        var range = _keys.RangeOf(parsed);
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
                ?? await client.GetChangesAsync(range, plan.Revision, cancellation).AnyAsync(cancellation)))
            {
                progress.Report(
                    $"revision {plan.Revision} changed no key {(_keys.IsPrefix(parsed) ? "with the prefix" : "named")} "
                    + $"{_keys.Key.Name(parsed)}; see `history`");
                return ExitCode.Negative;
            }

            var text = new RevertText(Terminal, parsed, _keys.Key.FormOf(parsed), plan, target.Time is not null);
            if (!text.Announce(client.Space, cluster, source, target.IsUndo, _keys.Url(parsed)))
                return CodeOf(parsed, plan.Counts);
            if (source != cluster && !parsed.GetValue(_yes))
                await Confirmation.AskAsync(Terminal, "Revert with another cluster's data?", cancellation);
            return await CommitAsync(parsed, plan, text, cancellation);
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
        ParseResult parsed, RevertPlan plan, RevertText text, CancellationToken cancellation)
    {
        var total = plan.Counts.Restored + plan.Counts.Deleted;
        RevertResult result;
        try
        {
            result = await LoadProgress.ShowAsync(
                Terminal, total, Done, Done,
                () => InterruptSource.RunAsync("the revert is incomplete", plan.CommitAsync, cancellation));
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
        if (result.LastRevision > 0)
        {
            var (what, target) = result.FirstRevision == result.LastRevision
                ? ("this run", $"--revision {result.LastRevision}")
                : ("this run and all later changes of the range", $"--to-revision {result.FirstRevision - 1}");
            var line = RevertLine.Of(_context, parsed, _keys.Key.KeyOf(parsed), _keys.IsPrefix(parsed), target);
            Terminal.Error.WriteLine($"to take back {what}: {line}");
        }

        return CodeOf(parsed, result.Counts);

        long Done() => plan.Progress.Counts.Restored + plan.Progress.Counts.Deleted;
    }

    // A prefix often has locks or registrations, which their owners renew.
    private int CodeOf(ParseResult parsed, RevertCounts counts) =>
        counts.Changed > 0 || counts.Leased > 0 && !_keys.IsPrefix(parsed) ? ExitCode.Negative : ExitCode.Done;
}
