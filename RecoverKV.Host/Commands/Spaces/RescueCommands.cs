using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Data;

namespace RecoverKV.Host.Commands.Spaces;

/// <summary><c>space rescue NAME</c>, <c>space undo NAME</c> and <c>pool adopt [NAME]</c></summary>
internal static class RescueCommands
{
    public static Command Rescue(CommandContext context)
    {
        var (name, rename, bump) = (SpaceCommands.Name(), As(), new BumpRevisionOption());
        var cluster = PoolChange.ClusterOption();
        var confirm = Arguments.Text("--confirm", "NAME", "The name again. Required.");
        var command = context.NewPoolCommand("rescue", "Revive a key space from its last replica", parsed =>
        {
            var space = parsed.GetRequiredValue(name);
            if (parsed.GetValue(confirm) != space && !ChangeSummary.IsDryRun(parsed))
                throw new UsageException(
                    $"this goes on without the replicas of {space} on nodes that are down; to go ahead, repeat its "
                    + "name after --confirm");
            var request = new PoolCommand.Rescue(space) { Bump = bump.ValueOf(parsed).Given };
            return Sending(context.Terminal, parsed, request, parsed.GetValue(rename), parsed.GetValue(cluster));
        });
        return command.With(name, confirm, cluster, rename, bump.Option, ChangeSummary.NewOption());
    }

    public static Command Undo(CommandContext context)
    {
        var (name, cluster, bump) = (SpaceCommands.Name(), PoolChange.ClusterOption(), new BumpRevisionOption());
        var rename = Arguments.Text("--as", "NAME", "Bring it back under another name, beside any live space.");
        var force = Arguments.Flag(
            "--force",
            "Go on although most nodes of either store do not respond. Switch them off first. Writes may be missing.");
        var users = RevisionOptions.UsersOption();
        var command = context.NewPoolCommand("undo", "Bring back a deleted or replaced key space", parsed =>
        {
            var request = new PoolCommand.Undo(parsed.GetRequiredValue(name), parsed.GetValue(force));
            request = request with { Bump = bump.ValueOf(parsed).Given, RestoresUsers = parsed.GetValue(users) };
            return Sending(context.Terminal, parsed, request, parsed.GetValue(rename), parsed.GetValue(cluster));
        });
        return command.With(name, cluster, rename, force, bump.Option, users, ChangeSummary.NewOption());
    }

    public static Command Adopt(CommandContext context)
    {
        var (name, rename, cluster) = (SpaceCommands.Name(), As(), PoolChange.ClusterOption());
        (name.Arity, name.Description) = (ArgumentArity.ZeroOrOne, "The name of the orphaned space. Default: all.");
        var command = context.NewPoolCommand("adopt", "Take orphaned key spaces into the pool", parsed =>
            (parsed.GetValue(name), parsed.GetValue(rename), parsed.GetValue(cluster)) switch
            {
                (null, null, null) => (client, end) => AdoptAllAsync(context.Terminal, parsed, client, end),
                (null, var to, _) => throw new UsageException($"{(to is null ? cluster : rename).Name} requires NAME"),
                var (only, to, id) => Sending(context.Terminal, parsed, new PoolCommand.Adopt(only), to, id),
            });
        return command.With(name, cluster, rename, ChangeSummary.NewOption());
    }

    private static async Task<int> AdoptAllAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, CancellationToken end)
    {
        var orphans = await OrphansAsync();
        if (orphans.Count == 0) terminal.Error.WriteLine($"{Failures.Prefix}no running node has an orphaned key space");
        Dictionary<string, string> failures = [];
        foreach (var named in orphans)
        {
            var name = named.Key;
            try
            {
                // Which of several orphans gets the name is the operator's choice. Without an id, the pool lists them.
                var id = named.ToList() is [var only] ? only : Guid.Empty;
                var change = await PoolChange.PlanAsync(client, new PoolCommand.Adopt(name), end, id);
                await change.RunAsync(terminal, parsed, client, end);
            }
            catch (SpaceException e)
            {
                // The pool may be adopting it by itself.
                await new MoveWaiter(terminal).WaitAsync(
                    client, space => space.Name == name && space.State == SpaceState.Creating, end);
                if ((await OrphansAsync()).Contains(name)) failures[name] = $"{name}: {e.Message}";
            }
        }

        var adopted = (await client.ListSpacesAsync(end))
            .Where(space => !space.IsOrphaned && orphans.Contains(space.Name) && !failures.ContainsKey(space.Name))
            .ToList();
        if (adopted.Count > 0 && !ChangeSummary.IsDryRun(parsed)) SpaceText.Print(terminal, parsed, adopted);
        if (failures.Count > 0) throw new CommandFailedException(string.Join(' ', failures.Values));
        return ExitCode.Done;

        async Task<ILookup<string, Guid>> OrphansAsync() => (await client.ListSpacesAsync(end))
            .Where(space => space.IsOrphaned).ToLookup(space => space.Name, space => space.Cluster);
    }

    private static Option<string?> As() =>
        Arguments.Text("--as", "NAME", "Another name for an orphaned space, if its own is in use.");

    private static StoreCall Sending(
        Terminal terminal, ParseResult parsed, PoolCommand.Revive command, string? newName, string? store) =>
        async (client, end) =>
        {
            var change = await PoolChange.PlanAsync(client, command with { NewName = newName, Store = store }, end);
            if (await change.RunAsync(terminal, parsed, client, end) is not { } result) return ExitCode.Done;
            if (command is PoolCommand.Adopt) SpaceText.Print(terminal, parsed, result.Spaces!);
            else SpaceText.Print(terminal, parsed, result);
            return ExitCode.Done;
        };
}
