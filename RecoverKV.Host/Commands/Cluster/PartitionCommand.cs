using System.CommandLine;

namespace RecoverKV.Host.Commands;

/// <summary><c>partition NODE [--reachable A,B] [--heal-only] [--off]</c></summary>
internal static class PartitionCommand
{
    public static Command Create(CommandContext context)
    {
        var node = Arguments.Node();
        var reachable = new Option<string?>("--reachable")
        {
            Description = "The IDs of the nodes that NODE can still reach. Default: none.",
            HelpName = "A,B",
        };
        var healOnly = new Option<bool>("--heal-only")
        {
            Description =
                "Only restrict the nodes from which NODE may fetch missing writes (gaps). Other traffic is unaffected.",
        };
        var off = new Option<bool>("--off") { Description = "Remove the partition." };
        var command = context.NewFaultCommand("partition",
            "Partition a node from its peers (fault injection)",
            async (parsed, client, cancellation) =>
            {
                IReadOnlyList<string>? nodes = parsed.GetValue(off) ? null : Names(parsed.GetValue(reachable));
                await client.PartitionAsync(
                    parsed.GetRequiredValue(node), nodes, parsed.GetValue(healOnly), cancellation);
                JsonOutput.Print(
                    context.Terminal, parsed, null, json => json.WriteString("node", parsed.GetValue(node)));
                return ExitCode.Done;
            });
        command.With(node, reachable, healOnly, off, JsonOutput.NewOption());
        command.Validators.Add(result =>
        {
            if (result.GetResult(off) is not null && result.GetResult(reachable) is not null)
                result.AddError("partition: --off and --reachable cannot be used together");
        });
        return command;
    }

    private static string[] Names(string? text) =>
        (text ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
