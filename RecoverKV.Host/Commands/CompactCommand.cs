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
                return ExitCode.Done;
            });
        command.Add(revision);
        return command;
    }
}
