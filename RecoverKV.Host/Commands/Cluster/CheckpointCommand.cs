using System.CommandLine;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands;

/// <summary><c>checkpoint [NODE]</c></summary>
internal static class CheckpointCommand
{
    public static Command Create(CommandContext context)
    {
        var node = Arguments.NeverEmpty(new Argument<string?>("NODE")
        {
            Description = "The node ID, as shown by `status`. Default: all members, one at a time.",
            Arity = ArgumentArity.ZeroOrOne,
        });
        var command = context.NewCommand(
            "checkpoint", "Write a checkpoint (snapshot) to speed up the next restart",
            async (parsed, client, cancellation) =>
            {
                var nodes = parsed.GetValue(node) is { } one
                    ? [one]
                    : (await client.StatusOfMembersAsync(cancellation)).Nodes.Select(n => n.Node).ToArray();
                var code = ExitCode.Done;
                foreach (var name in nodes)
                {
                    try
                    {
                        var message = await client.CheckpointAsync(name, cancellation);
                        JsonOutput.Print(context.Terminal, parsed, Printable.Line($"{name}: {message}"), json =>
                        {
                            json.WriteString("node", name);
                            json.WriteString("message", message);
                        });
                    }
                    catch (NotDoneException e) when (nodes.Length > 1 && e is not AccessDeniedException)
                    {
                        context.Terminal.Error.WriteLine($"recoverkv: not applied: {Printable.Line(e.Message)}");
                        code = ExitCode.NotDone;
                    }
                }

                return code;
            });
        return command.With(node, JsonOutput.NewOption());
    }
}
