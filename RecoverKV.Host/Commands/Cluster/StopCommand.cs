using System.CommandLine;

namespace RecoverKV.Host.Commands;

/// <summary><c>stop NODE [--unclean]</c></summary>
internal static class StopCommand
{
    public static Command Create(CommandContext context)
    {
        var node = Arguments.Node();
        var unclean = new Option<bool>("--unclean")
        {
            Description = "Kill the process immediately, like kill -9, instead of shutting down gracefully.",
        };
        var command = context.NewFaultCommand("stop", "Stop or kill a node (fault injection)",
            async (parsed, client, cancellation) =>
            {
                await client.StopNodeAsync(parsed.GetRequiredValue(node), !parsed.GetValue(unclean), cancellation);
                JsonOutput.Print(
                    context.Terminal, parsed, null, json => json.WriteString("node", parsed.GetValue(node)));
                return ExitCode.Done;
            });
        return command.With(node, unclean, JsonOutput.NewOption());
    }
}
