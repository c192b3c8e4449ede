using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.KeyHistory;

namespace RecoverKV.Host.Commands;

/// <summary><c>delete KEY [--prefix] [--dry-run] [--hex|--base64]</c></summary>
internal static class DeleteCommand
{
    public static Command Create(CommandContext context)
    {
        KeyArguments words = null!;
        var prefix = Arguments.Flag(
            "--prefix", "Atomically delete all keys that start with KEY, and print their number.");
        var command = context.NewCommand("delete", "Delete a key, or all keys with a prefix", parsed =>
        {
            var key = words.KeyOf(parsed);
            return async (client, cancellation) =>
            {
                var (isPrefix, count) = (parsed.GetValue(prefix), 0L);
                var range = isPrefix ? KeyRange.Prefix(key) : KeyRange.Only(key);
                if ((isPrefix || ChangeSummary.IsDryRun(parsed))
                    && !await KeyRemoval.AnnounceAsync(
                        context.Terminal, parsed, client, CountAsync, cancellation,
                        summary => DeleteUndo.AddAsync(summary, parsed, client, range, cancellation)))
                    return count > 0 ? ExitCode.Done : ExitCode.Negative;
                var isDone = isPrefix
                    ? await DeleteRangeAsync(context.Terminal, parsed, client, range, cancellation, UndoOf)
                    : await DeleteAsync(context.Terminal, parsed, client, key, words.FormOf(parsed), cancellation);
                if (isDone) return ExitCode.Done;
                context.Terminal.Error.WriteLine($"recoverkv: absent: {words.Name(parsed)}");
                return ExitCode.Negative;

                string UndoOf(long revision) =>
                    RevertLine.Of(context, parsed, key, isPrefix: true, $"--revision {revision}");

                async Task<(long?, string)> CountAsync()
                {
                    var query = new RangeQuery { Range = range, CountOnly = true };
                    count = (await client.RangeAsync(query, ReadConsistency.Linearizable, cancellation)).Count;
                    return (count, $"{(isPrefix ? "with the prefix" : "named")} {words.Name(parsed)}");
                }
            };
        });
        command.Aliases.Add("del");
        words = KeyArguments.Key(command);
        return command.With(prefix, ChangeSummary.NewOption(), JsonOutput.NewOption());
    }

    private static async Task<bool> DeleteAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, Key key, ByteForm form,
        CancellationToken cancellation)
    {
        WriteResult result;
        try
        {
            result = await client.DeleteAsync(key, returnPrevious: true, cancellation);
        }
        catch (PermissionDeniedException)
        {
            // The user may be allowed to write the key, but not to read it.
            return await DeleteRangeAsync(terminal, parsed, client, KeyRange.Only(key), cancellation);
        }

        if (!result.PreviousOmitted && result.Previous is not [{ }, ..]) return false;
        if (JsonOutput.IsRequested(parsed)) VersionOutput.WriteWrittenJson(terminal, result, form, isDelete: true);
        else VersionOutput.WriteWritten(terminal, result, form);
        return true;
    }

    private static async Task<bool> DeleteRangeAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, KeyRange range, CancellationToken cancellation,
        Func<long, string>? undoOf = null)
    {
        var result = await client.Transaction().Then(Operation.Delete(range)).CommitAsync(cancellation);
        long? count = result.IsOmitted ? null : result.Outcomes[0].Count;
        if (count == 0) return false;
        if (count is null)
            terminal.Error.WriteLine(
                "recoverkv: the keys were deleted, but their number is unknown because the original response was lost");
        JsonOutput.Print(terminal, parsed, count is null ? null : $"deleted {count}", json =>
        {
            if (count is { } known) json.WriteNumber("deleted", known);
            json.WritePosition(result.Uid, result.Revision);
            if (result.IsOmitted) json.WriteBoolean("omitted", true);
        });
        // If nothing was deleted, the revision is that of another write.
        if (undoOf is not null)
            terminal.Error.WriteLine(count is null
                ? "to take this back, find its revision with `history`, and use `revert`"
                : $"to take this back: {undoOf(result.Revision)}");
        return true;
    }
}
