using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;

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
                var edit = new KeyEdit(key, parsed.GetValue(prefix));
                var (range, isDryRun) = (edit.Range, ChangeSummary.IsDryRun(parsed));
                long? count = null;
                if (isDryRun) await WriteCheck.RequireAsync(client, range, cancellation);
                if ((edit.IsPrefix || isDryRun) && !await KeyRemoval.AnnounceAsync(
                    context.Terminal, parsed, client, CountAsync, cancellation, AddUndoAsync))
                    return count == 0 ? ExitCode.Negative : ExitCode.Done;
                var deleting = edit.IsPrefix
                    ? DeleteRangeAsync(context.Terminal, parsed, client, range, cancellation)
                    : DeleteKeyAsync();
                if (await deleting.OrHistoryAsync() is not { } revision)
                {
                    context.Terminal.Error.WriteLine($"recoverkv: absent: {words.Name(parsed)}");
                    return ExitCode.Negative;
                }

                await UndoHint.PrintAsync(
                    context, parsed, client, revision > 0 ? edit.At(revision) : edit with { IsUncertain = true });
                return ExitCode.Done;

                async Task<long?> DeleteKeyAsync()
                {
                    try
                    {
                        var result = await client.DeleteAsync(key, returnPrevious: true, cancellation);
                        return Print(context.Terminal, parsed, result, words.FormOf(parsed));
                    }
                    catch (PermissionDeniedException)
                    {
                        // The user may be allowed to write the key, but not to read it.
                        edit = edit with { IsUnreadable = true };
                        return await DeleteRangeAsync(context.Terminal, parsed, client, range, cancellation);
                    }
                }

                async Task<(long?, string)> CountAsync()
                {
                    var query = new RangeQuery { Range = range, CountOnly = true };
                    try
                    {
                        count = (await client.RangeAsync(query, ReadConsistency.Linearizable, cancellation)).Count;
                    }
                    catch (PermissionDeniedException) when (isDryRun)
                    {
                        // The user may write the keys, so the real run would succeed.
                        edit = edit with { IsUnreadable = true };
                    }

                    return (count, $"{(edit.IsPrefix ? "with the prefix" : "named")} {words.Name(parsed)}");
                }

                async Task<ChangeSummary> AddUndoAsync(ChangeSummary summary)
                {
                    var plan = count > 0 ? await edit.PlanAsync(client, range, null, false, cancellation) : edit;
                    return (await UndoVerdict.OfAsync(client, plan, cancellation)).AddTo(summary);
                }
            };
        });
        command.Aliases.Add("del");
        words = KeyArguments.Key(command);
        return command.With(prefix, ChangeSummary.NewOption(), JsonOutput.NewOption());
    }

    // Returns the revision, or null if the key was absent. It is 0 if that is unknown, because the revision may then be
    // that of another write.
    private static long? Print(Terminal terminal, ParseResult parsed, WriteResult result, ByteForm form)
    {
        if (!result.PreviousOmitted && result.Previous is not [{ }, ..]) return null;
        if (JsonOutput.IsRequested(parsed)) VersionOutput.WriteWrittenJson(terminal, result, form, isDelete: true);
        else VersionOutput.WriteWritten(terminal, result, form);
        return result.PreviousOmitted ? 0 : result.Revision;
    }

    private static async Task<long?> DeleteRangeAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, KeyRange range, CancellationToken cancellation)
    {
        var result = await client.Transaction().Then(Operation.Delete(range)).CommitAsync(cancellation);
        long? count = result.IsOmitted ? null : result.Outcomes[0].Count;
        if (count == 0) return null;
        if (count is null)
            terminal.Error.WriteLine(
                "recoverkv: the keys were deleted, but their number is unknown because the original response was lost");
        JsonOutput.Print(terminal, parsed, count is null ? null : $"deleted {count}", json =>
        {
            if (count is { } known) json.WriteNumber("deleted", known);
            json.WritePosition(result.Uid, result.Revision);
            if (result.IsOmitted) json.WriteBoolean("omitted", true);
        });
        return count is null ? 0 : result.Revision;
    }
}
