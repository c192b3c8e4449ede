using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Options;

namespace RecoverKV.Host.Commands;

/// <summary><c>delete KEY [--prefix]|--all-keys [--previous] [--dry-run] [--hex|--base64]</c></summary>
internal static class DeleteCommand
{
    public static Command Create(CommandContext context)
    {
        KeyArguments words = null!;
        var prefix = Arguments.Flag(
            "--prefix", "Atomically delete all keys that start with KEY, and print their number.");
        var previous = Arguments.Previous();
        var command = context.NewCommand("delete", "Delete a key, or all keys with a prefix", parsed =>
        {
            var (key, form, withPrevious) = (words.KeyOf(parsed), words.FormOf(parsed), parsed.GetValue(previous));
            return async (client, cancellation) =>
            {
                var edit = new KeyEdit(key, parsed.GetValue(prefix) || AllKeys.IsGiven(parsed));
                var (range, isDryRun) = (edit.Range, ChangeSummary.IsDryRun(parsed));
                var delete = Operation.Delete(range, withPrevious);
                long? count = null;
                if (isDryRun) await WriteCheck.RequireAsync(client, range, cancellation);
                if ((edit.IsPrefix || isDryRun) && !await KeyRemoval.AnnounceAsync(
                    context.Terminal, parsed, client, CountAsync, cancellation, AddUndoAsync))
                    return count == 0 ? ExitCode.Negative : ExitCode.Done;
                var deleting = edit.IsPrefix
                    ? DeleteRangeAsync(context.Terminal, parsed, client, delete, form, cancellation)
                    : DeleteKeyAsync();
                if (await deleting.OrHistoryAsync() is not { } revision)
                {
                    context.Terminal.Error.WriteLine($"recoverkv: absent: {words.Name(parsed)}");
                    return ExitCode.Negative;
                }

                await UndoHint.PrintAsync(
                    context, parsed, client, revision > 0 ? edit.At(revision) : edit with { IsUncertain = true });
                return ExitCode.Done;

                // Returns the revision, or null if the key was absent. It is 0 if that is unknown, because the revision
                // may then be that of another write.
                async Task<long?> DeleteKeyAsync()
                {
                    try
                    {
                        var result = await client.DeleteAsync(key, returnPrevious: true, cancellation);
                        if (!result.PreviousOmitted && result.Previous is not [{ }, ..]) return null;
                        VersionOutput.WriteWritten(
                            context.Terminal, parsed, result, form, withPrevious, isDelete: true);
                        return result.PreviousOmitted ? 0 : result.Revision;
                    }
                    catch (PermissionDeniedException) when (!withPrevious)
                    {
                        // The user may be allowed to write the key, but not to read it.
                        edit = edit with { IsUnreadable = true };
                        return await DeleteRangeAsync(context.Terminal, parsed, client, delete, form, cancellation);
                    }
                }

                async Task<(long?, string)> CountAsync()
                {
                    var query = new RangeQuery { Range = range, CountOnly = true };
                    try
                    {
                        count = (await client.RangeAsync(query, ReadConsistency.Linearizable, cancellation)).Count;
                    }
                    catch (PermissionDeniedException) when (isDryRun && !withPrevious)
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
        words = KeyArguments.Key(command, mayBeAll: true);
        return command.With(prefix, previous, ChangeSummary.NewOption(), JsonOutput.NewOption());
    }

    private static async Task<long?> DeleteRangeAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, TransactionOperation delete, ByteForm form,
        CancellationToken cancellation)
    {
        var result = await client.Transaction().Then(delete).CommitAsync(cancellation);
        long? count = result.IsOmitted ? null : result.Outcomes[0].Count;
        if (count == 0) return null;
        if (count is null)
            terminal.Error.WriteLine(
                "recoverkv: the keys were deleted, but their number is unknown because the original response was lost");
        var previous = result.IsOmitted ? [] : result.Outcomes[0].Items;
        JsonOutput.Print(terminal, parsed, count is null ? null : $"deleted {count}", json =>
        {
            if (count is { } known) json.WriteNumber("deleted", known);
            json.WritePosition(result.Uid, result.Revision);
            if (result.IsOmitted) json.WriteBoolean("omitted", true);
            if (previous.Count > 0) json.WriteObjects("items", previous, item => json.WriteItem(item, form));
        });
        foreach (var item in JsonOutput.IsRequested(parsed) ? [] : previous)
        {
            VersionOutput.WriteLine(terminal, item.Key.Bytes.Span, form);
            VersionOutput.WriteLine(terminal, item.Value.Span, form);
        }

        if (!result.IsOmitted && result.Outcomes[0].More)
            terminal.Error.WriteLine($"recoverkv: only {previous.Count} of {count} keys fit in the response");
        return count is null ? 0 : result.Revision;
    }
}
