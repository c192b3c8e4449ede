using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.KeyHistory;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>The line on standard error that says how to take back what a command has written.</summary>
internal static class UndoHint
{
    public const string FindRevision = "`history` shows the revision that `revert` needs to take it back";

    /// <summary>Prints the command, or why there is none. No failure of the cluster makes it throw.</summary>
    public static async Task PrintAsync(
        CommandContext context, ParseResult parsed, RecoverKvClient client, KeyEdit edit)
    {
        if (edit is not { Key: { } key, First: > 0 })
        {
            if (edit.IsUncertain) context.Terminal.Error.WriteLine($"if a write was applied, {FindRevision}");
            return;
        }

        var revisions = edit.First == edit.Last ? $"{edit.First}" : $"{edit.First}..{edit.Last}";
        var verdict = await TryJudgeAsync(client, edit);
        if (verdict is { Obstacle: not null })
        {
            Refuse(context.Terminal, $"revision{(edit.First == edit.Last ? "" : "s")} {revisions}", verdict);
            return;
        }

        var (what, target) = edit.IsUncertain
            ? (", with all later changes of these keys", $"--to-revision {edit.First - 1}")
            : (edit.Revisions > edit.Last - edit.First ? "" : ", with all that others wrote to this prefix in between",
                $"--revision {revisions}");
        context.Terminal.Error.WriteLine(
            $"to take this back{what} ({verdict?.Terms ?? "not checked, because the cluster did not respond"}): "
            + RevertLine.Of(context, parsed, key, edit.IsPrefix, target));
    }

    public static void Refuse(Terminal terminal, string what, UndoVerdict verdict) =>
        terminal.Error.WriteLine(Printable.Line($"{what} cannot be taken back: {verdict.Obstacle}"));

    /// <summary>Awaits a single write. If its outcome is unknown, so is its revision.</summary>
    public static async Task<T> OrHistoryAsync<T>(this Task<T> write)
    {
        try
        {
            return await write;
        }
        catch (OutcomeUnknownException e)
        {
            throw new OutcomeUnknownException($"{e.Message.TrimEnd('.')}. If it was applied, {FindRevision}.");
        }
    }

    // The command may have been interrupted, so its token does not apply.
    private static async Task<UndoVerdict?> TryJudgeAsync(RecoverKvClient client, KeyEdit edit)
    {
        try
        {
            return await WriteCheck.BrieflyAsync(token => UndoVerdict.OfAsync(client, edit, token));
        }
        catch (RecoverKvException e)
        {
            return new(Failures.Describe(e));
        }
    }
}
