using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Spaces;
using RecoverKV.Server.Monitoring;

namespace RecoverKV.Host.Commands;

/// <summary><c>pool list|drain|undrain|rebalance</c></summary>
internal static class PoolCommands
{
    public static Command Create(CommandContext context) => new(
        "pool", "Manage, back up and restore the pool")
    {
        List(context),
        LeaveCommands.OkToStop(context),
        LeaveCommands.Vacate(context),
        RescueCommands.Adopt(context),
        Planned(context, "drain", "Move all replicas of key spaces off a node", Arguments.Node()),
        Undrain(context),
        Planned(context, "rebalance", "Spread the replicas evenly over zones and nodes", null),
    };

    private static Command List(CommandContext context) =>
        context.NewPoolCommand("list", "List the nodes with their replicas and memory", parsed => async (client, end) =>
        {
            var list = await client.SendAsync(new PoolCommand.List(), end);
            var overview = new StatusOverview((await client.GetStatusAsync(end)).Nodes);
            SpaceText.Print(context.Terminal, parsed, list.Nodes!, Health.Of(overview, list));
            return ExitCode.Done;
        });

    private static Command Undrain(CommandContext context)
    {
        var node = Arguments.Node();
        var command = context.NewPoolCommand("undrain", "Allow replicas on a node", parsed => async (client, end) =>
        {
            var name = parsed.GetRequiredValue(node);
            await client.UndrainNodeAsync(name, end);
            JsonOutput.Print(
                context.Terminal, parsed, $"{name} takes replicas again", json => json.WriteString("node", name));
            return ExitCode.Done;
        });
        return command.With(node);
    }

    // With a node it drains that, and otherwise it rebalances.
    private static Command Planned(CommandContext context, string name, string description, Argument<string>? node)
    {
        var (terminal, waiting) = (context.Terminal, new MoveWaiter(context.Terminal));
        var apply = Arguments.Flag("--yes", "Carry the plan out. Without this option it is only shown.");
        var command = context.NewPoolCommand(name, description, parsed => async (client, end) =>
        {
            var drained = node is null ? null : parsed.GetRequiredValue(node);
            if (drained is null)
                SpaceText.NoteDown(terminal, await client.ListPoolNodesAsync(end), "left out of the plan");
            PoolCommand request = drained is null ? new PoolCommand.Rebalance() : new PoolCommand.Drain(drained);
            request = request with { IsDryRun = ChangeSummary.IsDryRun(parsed) || !parsed.GetValue(apply) };
            var moves = (await EvictionGuard.SendAsync(terminal, client, request, end)).Moves!;
            SpaceText.Print(terminal, parsed, moves);
            if ((await client.ReadViewAsync(Client.Contracts.ReadConsistency.Stale, end)).AllNodes
                .Any(n => n.Node == drained))
                terminal.Error.WriteLine(
                    $"{Failures.Prefix}{drained} also has a replica of the default space; see `member replace`");
            if (ChangeSummary.IsDryRun(parsed)) return ChangeSummary.EndDryRun(terminal);
            if (!request.IsDryRun) return await waiting.WaitAsync(parsed, client, IsMoved, end);
            if (moves.Count > 0 || drained is not null)
                terminal.Error.WriteLine($"{Failures.Prefix}this is only the plan; add --yes to carry it out");
            return ExitCode.Done;

            bool IsMoved(SpaceInfo space) =>
                moves.Any(move => move.Space == space.Name) || space.Replicas.Any(replica => replica.Node == drained);
        });
        if (node is not null) command.Add(node);
        return command.With(apply, waiting.NoWait, ChangeSummary.NewOption());
    }
}
