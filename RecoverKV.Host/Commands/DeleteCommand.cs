using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary><c>delete KEY [--prefix] [--hex|--base64]</c></summary>
internal static class DeleteCommand
{
    public static Command Create(CommandContext context)
    {
        Words words = null!;
        var prefix = Arguments.Flag(
            "--prefix", "Atomically delete all keys that start with KEY, and print their number.");
        var command = context.NewCommand("delete", "Delete a key, or all keys with a prefix", parsed =>
        {
            var key = words.KeyOf(parsed);
            return async (client, cancellation) =>
            {
                var isDone = parsed.GetValue(prefix)
                    ? await DeletePrefixAsync(context.Terminal, client, key, cancellation)
                    : await DeleteAsync(context.Terminal, client, key, words.FormOf(parsed), cancellation);
                if (isDone) return ExitCode.Done;
                context.Terminal.Error.WriteLine($"recoverkv: absent: {words.Name(parsed)}");
                return ExitCode.Negative;
            };
        });
        command.Aliases.Add("del");
        words = Words.Key(command);
        command.Add(prefix);
        return command;
    }

    private static async Task<bool> DeleteAsync(
        Terminal terminal, RecoverKvClient client, Key key, ByteForm form, CancellationToken cancellation)
    {
        var result = await client.DeleteAsync(key, returnPrevious: true, cancellation);
        if (!result.PreviousOmitted && result.Previous is not [{ }, ..]) return false;
        VersionOutput.WriteWritten(terminal, result, form);
        return true;
    }

    private static async Task<bool> DeletePrefixAsync(
        Terminal terminal, RecoverKvClient client, Key prefix, CancellationToken cancellation)
    {
        var result = await client.Transaction().Then(Operation.Delete(KeyRange.Prefix(prefix)))
            .CommitAsync(cancellation);
        if (result.IsOmitted)
        {
            terminal.Error.WriteLine(
                "recoverkv: the keys were deleted, but their number is unknown because the original response was lost");
            return true;
        }

        var count = result.Outcomes[0].Count;
        if (count > 0) terminal.Out.WriteLine($"deleted {count}");
        return count > 0;
    }
}
