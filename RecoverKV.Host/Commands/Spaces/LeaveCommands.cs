using System.CommandLine;
using RecoverKV.Host.Commands.Changes;

namespace RecoverKV.Host.Commands.Spaces;

/// <summary><c>pool ok-to-stop|vacate NODE...</c></summary>
internal static class LeaveCommands
{
    public static Command OkToStop(CommandContext context)
    {
        var (nodes, terminal) = (Nodes(), context.Terminal);
        const string description = "Check that every key space keeps its quorum without some nodes";
        var command = context.NewPoolCommand("ok-to-stop", description, parsed => async (client, end) =>
        {
            var names = parsed.GetRequiredValue(nodes);
            var risks = await new LeavingNodes(client, terminal, names).RisksAsync(end);
            var text = risks.Count == 0
                ? $"No key space loses its quorum without {string.Join(", ", names)}."
                : string.Join(
                    terminal.Out.NewLine,
                    risks.Select(risk => $"  {risk.Text}").Prepend($"Do not stop {string.Join(", ", names)}:"));
            JsonOutput.Print(terminal, parsed, text, json =>
            {
                json.WriteStrings("nodes", names);
                json.WriteBoolean("okToStop", risks.Count == 0);
                json.WriteObjects("spaces", risks, risk =>
                {
                    json.WriteString("space", risk.Space);
                    json.WriteBoolean("hasQuorum", risk.HasQuorum);
                    json.WriteBoolean("losesLastCopy", risk.LosesLastCopy);
                    json.WriteNumber("replicas", risk.Replicas);
                    json.WriteNumber("remaining", risk.Remaining);
                    if (risk.CopiesHistory is { } node) json.WriteString("copiesHistory", node);
                });
            });
            return risks.Count == 0 ? ExitCode.Done : ExitCode.Negative;
        });
        return command.With(nodes);
    }

    public static Command Vacate(CommandContext context)
    {
        var (nodes, terminal) = (Nodes(), context.Terminal);
        const string description = "Move the replicas off nodes that are leaving, or refuse";
        var command = context.NewPoolCommand("vacate", description, parsed => async (client, end) =>
        {
            var leaving = new LeavingNodes(client, terminal, parsed.GetRequiredValue(nodes));
            var isDryRun = ChangeSummary.IsDryRun(parsed);
            var moves = await (isDryRun ? leaving.PlanAsync(end) : leaving.VacateAsync(isLasting: true, end));
            SpaceText.Print(terminal, parsed, moves);
            return isDryRun ? ChangeSummary.EndDryRun(terminal) : ExitCode.Done;
        });
        return command.With(nodes, ChangeSummary.NewOption());
    }

    private static Argument<string[]> Nodes() =>
        new("NODE") { Description = "The IDs of the nodes.", Arity = ArgumentArity.OneOrMore };
}
