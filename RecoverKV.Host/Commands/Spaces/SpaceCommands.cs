using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Host.Commands.Spaces;

namespace RecoverKV.Host.Commands;

/// <summary><c>space create|list|show|set|move|delete</c></summary>
internal static class SpaceCommands
{
    public static Command Create(CommandContext context) => new("space", "Create, manage and restore key spaces")
    {
        New(context), List(context), Show(context), Set(context), Move(context), Delete(context),
        RescueCommands.Undo(context), RescueCommands.Rescue(context),
    };

    public static Argument<string> Name()
    {
        var name = new Argument<string>("NAME") { Description = "The name of the key space." };
        name.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && SpaceName.Check(token.Value) is { } problem) result.AddError(problem);
        });
        return name;
    }

    private static StoreCall Printing(
        CommandContext context, ParseResult parsed, Func<RecoverKvClient, CancellationToken, Task<SpaceInfo>> call) =>
        async (client, cancellation) =>
        {
            SpaceText.Print(context.Terminal, parsed, await call(client, cancellation));
            return ExitCode.Done;
        };

    private static Command New(CommandContext context)
    {
        var name = Name();
        (SpaceSettingsOptions Settings, SpaceAdministratorOptions Administrator) options = (null!, null!);
        var command = context.NewPoolCommand("create", "Create a key space", parsed =>
        {
            var settings = options.Settings.Read(parsed);
            var user = options.Administrator.Read(parsed, context.FreeInput);
            return async (client, end) =>
            {
                var create =
                    new PoolCommand.Create(parsed.GetRequiredValue(name), RecoverKvClient.SetupOf(settings, user));
                var result = await EvictionGuard.SendAsync(context.Terminal, client, create, end);
                SpaceText.Print(context.Terminal, parsed, result);
                return ExitCode.Done;
            };
        });
        command.Add(name);
        options = (new SpaceSettingsOptions(command), new SpaceAdministratorOptions(command));
        return command;
    }

    private static Command List(CommandContext context)
    {
        var deleted = Arguments.Flag("--deleted", "List the deleted and replaced stores that are kept for an undo.");
        var command = context.NewPoolCommand("list", "List the key spaces", parsed => async (client, cancellation) =>
        {
            var result = await client.SendAsync(new PoolCommand.List(), cancellation);
            var hidden = parsed.GetValue(deleted) ? "deleted or erased data" : "orphaned key spaces";
            SpaceText.NoteDown(context.Terminal, result.Nodes ?? [], $"not checked for {hidden}");
            if (parsed.GetValue(deleted))
            {
                KeptText.Print(context.Terminal, parsed, result.Kept ?? []);
                return ExitCode.Done;
            }

            SpaceText.Print(context.Terminal, parsed, result.Spaces!);
            if (result.Kept is [_, ..])
                context.Terminal.Error.WriteLine(
                    $"{Failures.Prefix}note: deleted or replaced data is kept; see `recoverkv space list --deleted`");
            return ExitCode.Done;
        });
        return command.With(deleted);
    }

    private static Command Show(CommandContext context)
    {
        var name = Name();
        var command = context.NewPoolCommand(
            "show", "Show the settings and replicas of a key space",
            parsed => Printing(
                context, parsed, (client, end) => client.GetSpaceAsync(parsed.GetRequiredValue(name), end)));
        return command.With(name);
    }

    private static Command Set(CommandContext context)
    {
        var name = Name();
        SpaceSettingsOptions options = null!;
        var command = context.NewPoolCommand("set", "Change the settings of a key space", parsed =>
        {
            if (options.All.All(option => parsed.GetValue(option) is null))
                throw new UsageException($"expected one of {string.Join(", ", options.All.Select(o => o.Name))}");
            var update = new PoolCommand.Update(parsed.GetRequiredValue(name), options.Read(parsed));
            if (ChangeSummary.IsDryRun(parsed)) return Planning(context.Terminal, parsed, update);
            return Printing(context, parsed, async (client, end) =>
                (await EvictionGuard.SendAsync(context.Terminal, client, update, end)).Spaces![0]);
        });
        command.Add(name);
        options = new SpaceSettingsOptions(command);
        return command.With(ChangeSummary.NewOption());
    }

    private static StoreCall Planning(Terminal terminal, ParseResult parsed, PoolCommand.Update update) =>
        async (client, end) =>
        {
            var plan = await client.PlanAsync(update, end);
            var before = string.Join(", ", plan.Spaces![0].Replicas.Select(replica => replica.Node));
            var after = string.Join(", ", plan.Target ?? [before]);
            new ChangeSummary("set", update.Space, null)
            {
                Details = [("nodes", $"{before} -> {after}")],
                WriteDetails = plan.Target is { } nodes ? json => json.WriteStrings("nodes", nodes) : null,
                Evicted = plan.Plan?.Evicted,
                Warnings = plan.Warnings ?? [],
            }.Announce(terminal, parsed);
            return ExitCode.Done;
        };

    private static Command Move(CommandContext context)
    {
        var (name, waiting) = (Name(), new MoveWaiter(context.Terminal));
        var from = Arguments.Text("FROM", "The node that loses its replica.");
        var to = Arguments.NeverEmpty(new Argument<string>("TO")
        {
            Description = "The node that gets one. Default: the pool's choice.",
            Arity = ArgumentArity.ZeroOrOne,
        });
        var command = context.NewPoolCommand("move", "Move a replica to another node", parsed => async (client, end) =>
        {
            var move = new PoolCommand.Move(parsed.GetRequiredValue(name), parsed.GetRequiredValue(from))
            {
                To = parsed.GetValue(to),
                IsDryRun = ChangeSummary.IsDryRun(parsed),
            };
            var moves = (await EvictionGuard.SendAsync(context.Terminal, client, move, end)).Moves!;
            SpaceText.Print(context.Terminal, parsed, moves);
            if (move.IsDryRun) return ChangeSummary.EndDryRun(context.Terminal);
            return await waiting.WaitAsync(parsed, client, space => space.Name == moves[0].Space, end);
        });
        return command.With(name, from, to, waiting.NoWait, ChangeSummary.NewOption());
    }

    private static Command Delete(CommandContext context)
    {
        var (name, confirm) = (Name(), Arguments.Text("--confirm", "NAME", "The name again. Required."));
        var strict = Arguments.Flag("--if-archived", "Keep the space and fail, unless its archive has every write.");
        var erase = Arguments.Flag("--erase", "Erase the data at once. This cannot be undone.");
        var cluster = PoolChange.ClusterOption();
        var command = context.NewPoolCommand("delete", "Delete a key space with all its data", parsed =>
        {
            var space = parsed.GetRequiredValue(name);
            if (parsed.GetValue(confirm) != space && !ChangeSummary.IsDryRun(parsed))
                throw new UsageException(
                    $"this deletes all data of {space}; to go ahead, repeat its name after --confirm");
            var request = new PoolCommand.Delete(space, parsed.GetValue(erase), IfArchived: parsed.GetValue(strict))
            {
                Store = parsed.GetValue(cluster),
            };
            return async (client, end) =>
            {
                var change = await PoolChange.PlanAsync(client, request, end);
                if (await change.RunAsync(context.Terminal, parsed, client, end) is not { } result)
                    return ExitCode.Done;
                var which = request.Store is null ? "" : $" (store {change.Command.Store})";
                JsonOutput.Print(context.Terminal, parsed, $"Key space {space}{which} deleted", json =>
                {
                    json.WriteString("space", space);
                    json.WriteString("store", change.Plan.Removed?.Id ?? Guid.Empty);
                    KeptText.WriteOutcome(json, result);
                });
                return ExitCode.Done;
            };
        });
        return command.With(name, confirm, strict, erase, cluster, ChangeSummary.NewOption());
    }
}
