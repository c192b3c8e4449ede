using System.CommandLine;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary><c>limits show|raise</c></summary>
internal static class LimitsCommands
{
    public static Command Create(CommandContext context) => JsonOutput.Group(
        "limits", "Show or raise the size limits of keys and values",
        Show(context), Raise(context));

    private static Command Show(CommandContext context) => context.NewCommand(
        "show", "Show the largest key and value that the cluster accepts",
        async (parsed, client, cancellation) =>
            Print(context.Terminal, parsed, await client.GetLimitsAsync(cancellation)));

    private static Command Raise(CommandContext context)
    {
        // --key is the TLS key of every client command.
        var key = Arguments.Size("--max-key", "The new size limit of keys, such as 64KiB.");
        var value = Arguments.Size("--max-value", "The new size limit of values, such as 1536KiB.");
        var command = context.NewCommand("raise", "Raise the size limits of a running cluster", parsed =>
        {
            if (parsed.GetResult(key) is null && parsed.GetResult(value) is null)
                throw new UsageException("expected --max-key SIZE, --max-value SIZE or both");
            int? Given(Option<int> size) => parsed.GetResult(size) is null ? null : parsed.GetValue(size);
            return async (client, cancellation) => Print(
                context.Terminal, parsed,
                (await client.RaiseLimitsAsync(Given(key), Given(value), null, cancellation)).Limits);
        });
        return command.With(key, value);
    }

    private static int Print(Terminal terminal, ParseResult parsed, ClusterLimits limits)
    {
        var text = $"key    {ByteSize.Exact(limits.MaxKeyBytes)}\nvalue  {ByteSize.Exact(limits.MaxValueBytes)}";
        JsonOutput.Print(terminal, parsed, text, json =>
        {
            json.WriteNumber("maxKeyBytes", limits.MaxKeyBytes);
            json.WriteNumber("maxValueBytes", limits.MaxValueBytes);
        });
        return ExitCode.Done;
    }
}
