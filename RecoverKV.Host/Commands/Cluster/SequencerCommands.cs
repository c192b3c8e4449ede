using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands;

/// <summary><c>sequencer move NODE</c></summary>
internal static class SequencerCommands
{
    public static Command Create(CommandContext context) =>
        new("sequencer", "Choose which node is the sequencer (leader)") { Move(context) };

    private static Command Move(CommandContext context)
    {
        var node = Arguments.Node();
        var command = context.NewCommand("move", "Make an in-sync member the sequencer",
            async (parsed, client, cancellation) =>
            {
                var name = parsed.GetRequiredValue(node);
                if (ChangeSummary.IsDryRun(parsed))
                    return await MemberDryRun.RunAsync(
                        context.Terminal, parsed, client,
                        new(0, MembershipAction.MoveSequencer) { Node = name }, cancellation);
                await client.MoveSequencerAsync(name, cancellation);
                JsonOutput.Print(
                    context.Terminal, parsed, Printable.Line($"The sequencer is {name}."),
                    json => json.WriteString("sequencer", name));
                return ExitCode.Done;
            });
        return command.With(node, ChangeSummary.NewOption(), JsonOutput.NewOption());
    }
}
