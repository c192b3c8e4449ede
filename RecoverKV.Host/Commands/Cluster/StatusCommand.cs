using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Host.Commands;

/// <summary><c>status [NODE] [--json]</c></summary>
internal static class StatusCommand
{
    public static Command Create(CommandContext context)
    {
        var node = Arguments.NeverEmpty(new Argument<string>("NODE")
        {
            Description =
                "Show only this node, and exit with code 0 if it serves or 1 if not. Useful as a health check.",
            Arity = ArgumentArity.ZeroOrOne,
        });
        var json = new Option<bool>("--json") { Description = "Print JSON instead of a table." };
        var command = context.NewCommand("status", "Show the state of each node",
            async (parsed, client, cancellation) =>
            {
                var (overview, asJson) = (await AskAsync(client, cancellation), parsed.GetValue(json));
                if (parsed.GetValue(node) is not { } name)
                {
                    context.Terminal.Out.Write(
                        asJson ? StatusJson.OfCluster(overview) : StatusText.OfCluster(overview));
                    return ExitCode.Done;
                }

                var one = Find([.. overview.Nodes, .. overview.Others], name);
                context.Terminal.Out.Write(
                    asJson ? StatusJson.OfNode(one, overview) : StatusText.OfNode(one, overview));
                return one.IsServing ? ExitCode.Done : ExitCode.Negative;
            });
        command.Add(node);
        command.Add(json);
        return command;
    }

    private static async Task<StatusOverview> AskAsync(RecoverKvClient client, CancellationToken cancellation)
    {
        var nodes = (await client.GetStatusAsync(cancellation)).Nodes;
        var others = (await client.StatusAtOtherContactsAsync(cancellation))
            .Where(other => other.Figures?.Standing is NodeStanding.Removed or NodeStanding.Waiting)
            .ExceptBy(nodes.Select(node => node.Node), other => other.Node);
        return new StatusOverview(nodes) { Others = [.. others] };
    }

    private static NodeStatus Find(IReadOnlyList<NodeStatus> nodes, string name) =>
        nodes.FirstOrDefault(n => n.Node == name)
        ?? throw new UsageException(
            $"unknown node \"{name}\"; the nodes are {string.Join(", ", nodes.Select(n => n.Node))}");
}
