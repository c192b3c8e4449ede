using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Server;

namespace RecoverKV.Host.Commands.Spaces;

/// <summary><c>space rescue NAME</c> and <c>pool adopt [NAME]</c></summary>
internal static class RescueCommands
{
    public static Command Rescue(CommandContext context)
    {
        var (name, rename, bump) = (SpaceCommands.Name(), As(), new BumpRevisionOption());
        var confirm = ArchiveOptions.Text("--confirm", "NAME", "The name again. Required.");
        bump.Option.Description =
            "Add N to the revision and the uid. Default: 1000000000, or nothing if no write can be missing.";
        var command = context.NewPoolCommand("rescue", "Revive a key space from its last replica", parsed =>
        {
            var space = parsed.GetRequiredValue(name);
            if (parsed.GetValue(confirm) != space)
                throw new UsageException(
                    $"this discards the replicas of {space} on nodes that are down; to go ahead, repeat its name after "
                    + "--confirm");
            var request = New(PoolAction.Rescue, space, parsed.GetValue(rename)) with { Bump = bump.ValueOf(parsed) };
            return async (client, end) =>
            {
                SpaceText.Print(context.Terminal, parsed, await SendAsync(context.Terminal, client, request, end));
                return ExitCode.Done;
            };
        });
        command.Add(name);
        foreach (var option in (Option[])[confirm, rename, bump.Option]) command.Add(option);
        return command;
    }

    public static Command Adopt(CommandContext context)
    {
        var (name, rename) = (SpaceCommands.Name(), As());
        (name.Arity, name.Description) = (ArgumentArity.ZeroOrOne, "The name of the orphaned space. Default: all.");
        var command = context.NewPoolCommand("adopt", "Take orphaned key spaces into the pool", parsed =>
            (parsed.GetValue(name), parsed.GetValue(rename)) switch
            {
                (null, not null) => throw new UsageException($"{rename.Name} requires NAME"),
                var (only, to) => (client, end) => AdoptAsync(context.Terminal, parsed, client, only, to, end),
            });
        command.Add(name);
        command.Add(rename);
        return command;
    }

    /// <summary>Prints the warnings of a result on standard error.</summary>
    public static void Warn(Terminal terminal, PoolResult result)
    {
        foreach (var warning in result.Warnings ?? [])
            terminal.Error.WriteLine(FailureText.OneLine($"{Failures.Prefix}warning: {warning}"));
    }

    private static async Task<int> AdoptAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, string? only, string? to, CancellationToken end)
    {
        var names = only is not null ? [only] : await OrphansAsync();
        if (names.Count == 0) terminal.Error.WriteLine($"{Failures.Prefix}no running node has an orphaned key space");
        List<string> failures = [];
        foreach (var name in names.ToList())
        {
            try
            {
                await SendAsync(terminal, client, New(PoolAction.Adopt, name, to), end);
            }
            catch (SpaceException e) when (only is null)
            {
                // The pool may be adopting it by itself.
                await new MoveWaiter(terminal).WaitAsync(
                    client, space => space.Name == name && space.State == SpaceState.Creating, end);
                if ((await OrphansAsync()).Contains(name) && names.Remove(name)) failures.Add($"{name}: {e.Message}");
            }
        }

        var adopted = (await client.ListSpacesAsync(end))
            .Where(space => !space.IsOrphaned && names.Exists(name => space.Name == (to ?? name))).ToList();
        if (adopted.Count > 0) SpaceText.Print(terminal, parsed, adopted);
        return failures.Count == 0 ? ExitCode.Done : throw new CommandFailedException(string.Join(' ', failures));

        async Task<List<string>> OrphansAsync() =>
            [.. (await client.ListSpacesAsync(end)).Where(space => space.IsOrphaned).Select(space => space.Name)];
    }

    private static Option<string?> As() =>
        ArchiveOptions.Text("--as", "NAME", "Another name for an orphaned space, if its own is in use.");

    private static PoolCommand New(PoolAction action, string space, string? rename) =>
        new(action, Guid.NewGuid(), space) { SpaceId = Guid.NewGuid(), To = rename };

    private static async Task<SpaceInfo> SendAsync(
        Terminal terminal, RecoverKvClient client, PoolCommand command, CancellationToken cancellation)
    {
        var result = await client.SendAsync(command, cancellation);
        Warn(terminal, result);
        return result.Spaces![0];
    }
}
