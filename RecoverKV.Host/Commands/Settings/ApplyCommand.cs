using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Reverts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.KeyHistory;
using RecoverKV.Host.Loading;

namespace RecoverKV.Host.Commands.Settings;

/// <summary>One run of <c>apply SOURCE... --prefix P [--prune] [--if-revision N] [--dry-run] [--json]</c></summary>
internal sealed class ApplyCommand(CommandContext context, ParseResult parsed, RecoverKvClient client, SourcePlan plan)
{
    private const int PreviewedWrites = 20;

    private readonly List<(string, string)> _preview = [];
    private ChangeSize _size;

    private Terminal Terminal => context.Terminal;

    public static Command Create(CommandContext context)
    {
        SourceArguments source = null!;
        var reviewed = Arguments.Revision(
            "--if-revision", "Change nothing if the prefix has changed after this revision, which `diff` prints.");
        var command = context.NewCommand("apply", "Make a prefix equal to a file or a directory", parsed =>
        {
            var read = source.Read(parsed);
            return async (client, cancellation) =>
            {
                using var plan = await read(client, cancellation);
                try
                {
                    var guard = new ApplyGuard(client, plan, parsed.GetValue(reviewed));
                    return await new ApplyCommand(context, parsed, client, plan).RunAsync(guard, cancellation);
                }
                catch (ApplyGuard.ConflictException e)
                {
                    context.Terminal.Error.WriteLine($"{Failures.Prefix}{e.Message}; nothing was changed");
                    return ExitCode.Negative;
                }
            };
        }, timeout: 60);
        source = new SourceArguments(context, command);
        return command.With(reviewed, ChangeSummary.NewOption(), JsonOutput.NewOption());
    }

    private async Task<int> RunAsync(ApplyGuard guard, CancellationToken cancellation)
    {
        var free = await WriteCheck.RequireAsync(client, plan.Range, cancellation);
        using var spool = new RevertSpool(null);
        await foreach (var each in guard.CompareAsync(cancellation)) Add(spool, each);
        var run = new RevertRun(client, plan.View, spool, null, plan.Revision, plan.Revision);
        guard.Protect(run);
        var edit = new KeyEdit(plan.Prefix, IsPrefix: true) { Size = _size };
        // The quota counts a write with its whole size, even if it replaces as much.
        if (WriteCheck.Shortage(run.IsAtomic ? _size.NewBytes : _size.Growth, free) is { } shortage)
            throw new StoreFullException(shortage);
        var undo = _size.Keys > 0 ? await UndoVerdict.OfAsync(client, edit, cancellation) : null;
        // A process that is killed prints no undo.
        if (!run.IsAtomic && undo is { Obstacle: null } && !ChangeSummary.IsDryRun(parsed))
            _preview.Add(("before", $"revision {plan.Revision}, to which `revert --to-revision` returns the prefix"));
        var summary = undo?.AddTo(Summary(run)) ?? Summary(run);
        DiffCommand.ReportExtra(Terminal, plan);
        if (!summary.Announce(Terminal, parsed)) return plan.Leased > 0 ? ExitCode.Negative : ExitCode.Done;
        edit = edit with { Started = DateTimeOffset.UtcNow };
        var code = await CommitAsync(run, cancellation);
        if (code == ExitCode.Done && await guard.FindOverlapAsync(run, cancellation) is { } key)
        {
            Terminal.Error.WriteLine(
                $"{Failures.Prefix}another client wrote {DiffCommand.Show(key)} meanwhile, so the prefix may differ "
                + "from the source; repeat the diff");
            code = ExitCode.Negative;
        }

        await UndoHint.PrintAsync(context, parsed, client, edit with
        {
            First = run.Progress.FirstRevision,
            Last = run.Progress.LastRevision,
            Revisions = run.Revisions,
            IsUncertain = run.IsUncertain,
        });
        return code;
    }

    private void Add(RevertSpool spool, SourceKey each)
    {
        spool.Add(each.Step);
        if (each.Action == SourceAction.SkipLeased) return;
        _size = _size.Add(each.Key, each.Stored?.Value.Length, each.Wanted?.Value.Length);
        if (_preview.Count < PreviewedWrites && ChangeSummary.IsDryRun(parsed))
            _preview.Add(($"{each.Verb}s", DiffCommand.Show(each.Key)));
    }

    private ChangeSummary Summary(RevertRun run)
    {
        var (space, cluster, more) = (client.Space, plan.View.Cluster, _size.Keys - _preview.Count);
        if (_preview.Count == PreviewedWrites && more > 0) _preview.Add(("", $"... and {HistoryText.Keys(more)}"));
        var writes = _size.Keys == 0 ? "nothing"
            : $"{HistoryText.Keys(_size.Keys)} below {DiffCommand.Show(plan.Prefix)}, " + (run.IsAtomic
                ? "in one atomic transaction"
                : "in several transactions, so it is not atomic; the same command completes an interrupted run");
        return new("apply", space, plan.Deleted > 0 ? new(space, cluster, plan.Deleted, "absent in the source") : null)
        {
            Details =
            [
                ("writes", writes), .. _preview,
                .. run.Spool.Skipped.Select(step => ("skips", $"{DiffCommand.Show(step.Key)}: leased")),
            ],
            WriteDetails = json =>
            {
                DiffCommand.Write(json, plan);
                json.WriteBoolean("atomic", run.IsAtomic);
            },
        };
    }

    private async Task<int> CommitAsync(RevertRun run, CancellationToken cancellation)
    {
        try
        {
            var commit = LoadProgress.ShowAsync(
                Terminal, _size.Keys, Done, Done,
                () => InterruptSource.RunAsync("the change is incomplete", run.CommitAsync, cancellation));
            await (run.IsAtomic ? commit.OrHistoryAsync() : commit);
        }
        catch (Exception e) when (!run.IsAtomic && e is RecoverKvException or CommandFailedException)
        {
            Terminal.Error.WriteLine(
                $"{Failures.Prefix}{Failures.Describe(e).TrimEnd('.')}; {Done()} of {_size.Keys} keys are done, and "
                + "the same command completes the change");
            return Failures.CodeOf(e);
        }

        var result = run.Progress;
        var (written, deleted, raced, leased) = result.Counts;
        foreach (var key in result.Raced)
            Terminal.Error.WriteLine($"{Failures.Prefix}skipped {DiffCommand.Show(key)}: another client wrote it");
        JsonOutput.Print(Terminal, parsed, $"wrote {written}, deleted {deleted}, skipped {raced + leased}", json =>
        {
            json.WriteNumber("written", written);
            json.WriteNumber("deleted", deleted);
            json.WriteNumber("raced", raced);
            json.WriteNumber("leased", leased);
            json.WriteBoolean("atomic", result.FirstRevision == result.LastRevision);
            json.WriteNumber("firstRevision", result.FirstRevision);
            json.WriteNumber("lastRevision", result.LastRevision);
        });
        return raced + leased > 0 ? ExitCode.Negative : ExitCode.Done;

        long Done()
        {
            var (puts, deletes, _, _) = run.Progress.Counts;
            return puts + deletes;
        }
    }
}
