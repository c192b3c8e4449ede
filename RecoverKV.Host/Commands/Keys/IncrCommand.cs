using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands;

/// <summary><c>incr KEY [--by N] [--hex|--base64]</c></summary>
internal static class IncrCommand
{
    public static Command Create(CommandContext context)
    {
        KeyArguments words = null!;
        var by = Arguments.Whole("--by", 1, "The amount to add; may be negative.");
        var command = context.NewCommand(
            "incr", "Atomically add to an integer value", parsed =>
            {
                var key = words.KeyOf(parsed);
                return async (client, cancellation) =>
                {
                    var (sum, revision) =
                        await client.AddToCounterAsync(key, parsed.GetValue(by), cancellation).OrHistoryAsync();
                    JsonOutput.Print(context.Terminal, parsed, $"{sum}", json => json.WriteNumber("sum", sum));
                    await UndoHint.PrintAsync(context, parsed, client, new KeyEdit(key).At(revision));
                    return ExitCode.Done;
                };
            });
        words = KeyArguments.Key(command);
        return command.With(by, JsonOutput.NewOption());
    }
}
