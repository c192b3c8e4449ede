namespace RecoverKV.Host.Commands;

/// <summary><c>compact REVISION</c></summary>
internal static class CompactCommand
{
    public static Command Create(CommandContext context)
    {
        var revision = Arguments.Revision();
        var command = context.NewCommand(
            "compact", "Discard key history older than a revision",
            async (parsed, client, cancellation) =>
            {
                await client.CompactAsync(parsed.GetValue(revision), cancellation);
                JsonOutput.Print(
                    context.Terminal, parsed, null, json => json.WriteNumber("revision", parsed.GetValue(revision)));
                return ExitCode.Done;
            });
        command.Add(revision);
        command.Add(JsonOutput.NewOption());
        return command;
    }
}
