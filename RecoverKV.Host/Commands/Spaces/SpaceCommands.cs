using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Spaces;

namespace RecoverKV.Host.Commands;

/// <summary><c>space create|list|show|set|move|delete</c></summary>
internal static class SpaceCommands
{
    public static Command Create(CommandContext context) => new("space", "Create, manage and restore key spaces")
    {
        New(context), List(context), Show(context), Set(context), Move(context), Delete(context),
        RescueCommands.Rescue(context),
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
            return Printing(
                context, parsed,
                (client, end) => client.CreateSpaceAsync(parsed.GetRequiredValue(name), settings, user, end));
        });
        command.Add(name);
        options = (new SpaceSettingsOptions(command), new SpaceAdministratorOptions(command));
        return command;
    }

    private static Command List(CommandContext context) =>
        context.NewPoolCommand("list", "List the key spaces", parsed => async (client, cancellation) =>
        {
            SpaceText.Print(context.Terminal, parsed, await client.ListSpacesAsync(cancellation));
            return ExitCode.Done;
        });

    private static Command Show(CommandContext context)
    {
        var name = Name();
        var command = context.NewPoolCommand(
            "show", "Show the settings and replicas of a key space",
            parsed => Printing(
                context, parsed, (client, end) => client.GetSpaceAsync(parsed.GetRequiredValue(name), end)));
        command.Add(name);
        return command;
    }

    private static Command Set(CommandContext context)
    {
        var name = Name();
        SpaceSettingsOptions options = null!;
        var command = context.NewPoolCommand("set", "Change the settings of a key space", parsed =>
        {
            if (options.All.All(option => parsed.GetValue(option) is null))
                throw new UsageException($"expected one of {string.Join(", ", options.All.Select(o => o.Name))}");
            var settings = options.Read(parsed);
            return Printing(
                context, parsed,
                (client, end) => client.UpdateSpaceAsync(parsed.GetRequiredValue(name), settings, end));
        });
        command.Add(name);
        options = new SpaceSettingsOptions(command);
        return command;
    }

    private static Command Move(CommandContext context)
    {
        var (name, waiting) = (Name(), new MoveWaiter(context.Terminal));
        var from = Arguments.NeverEmpty(
            new Argument<string>("FROM") { Description = "The node that loses its replica." });
        var to = Arguments.NeverEmpty(new Argument<string>("TO")
        {
            Description = "The node that gets one. Default: the pool's choice.",
            Arity = ArgumentArity.ZeroOrOne,
        });
        var command = context.NewPoolCommand("move", "Move a replica to another node", parsed => async (client, end) =>
        {
            SpaceMove[] moves =
            [
                await client.MoveSpaceAsync(
                    parsed.GetRequiredValue(name), parsed.GetRequiredValue(from), parsed.GetValue(to), end),
            ];
            SpaceText.Print(context.Terminal, parsed, moves);
            return await waiting.WaitAsync(parsed, client, space => space.Name == moves[0].Space, end);
        });
        foreach (var argument in (Argument[])[name, from, to]) command.Add(argument);
        command.Add(waiting.NoWait);
        return command;
    }

    private static Command Delete(CommandContext context)
    {
        var (name, confirm) = (Name(), ArchiveOptions.Text("--confirm", "NAME", "The name again. Required."));
        var strict = Arguments.Flag("--if-archived", "Keep the space and fail, unless its archive has every write.");
        var command = context.NewPoolCommand("delete", "Delete a key space with all its data", parsed =>
        {
            var space = parsed.GetRequiredValue(name);
            if (parsed.GetValue(confirm) != space)
                throw new UsageException(
                    $"this deletes all data of {space}; to go ahead, repeat its name after --confirm");
            return async (client, cancellation) =>
            {
                var action = parsed.GetValue(strict) ? PoolAction.DeleteIfArchived : PoolAction.Delete;
                var result = await client.SendAsync(new PoolCommand(action, Guid.NewGuid(), space), cancellation);
                RescueCommands.Warn(context.Terminal, result);
                JsonOutput.Print(context.Terminal, parsed, $"Key space {space} deleted", json =>
                {
                    json.WriteString("space", space);
                    json.WriteStrings("warnings", result.Warnings ?? []);
                });
                return ExitCode.Done;
            };
        });
        command.Add(name);
        command.Add(confirm);
        command.Add(strict);
        return command;
    }
}
