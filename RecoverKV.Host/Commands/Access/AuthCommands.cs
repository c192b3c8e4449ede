using System.CommandLine;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Host.Commands.AccessText;

namespace RecoverKV.Host.Commands;

/// <summary><c>auth enable|disable|status|reset-root</c></summary>
internal static class AuthCommands
{
    public static Command Create(CommandContext context) => JsonOutput.Group(
        "auth", "Enable or disable authentication, or reset root's password",
        Enable(context), Disable(context), Status(context), ResetRoot(context));

    private static Command Enable(CommandContext context)
    {
        var force = new Option<bool>("--force") { Description = "Enable it even if that locks you out." };
        var leavesOpen = Arguments.Flag(
            "--leave-spaces-open", "Enable it in the default space even if other key spaces have none.");
        var command = context.NewCommand(
            "enable", "Require a user for every request", async (parsed, client, cancellation) =>
            {
                if (!parsed.GetValue(force)) await LockoutCheck.RunAsync(client, cancellation);
                var enable = new ChangeAccess(AccessAction.Enable) { LeavesSpacesOpen = parsed.GetValue(leavesOpen) };
                try
                {
                    await client.ExecuteAsync(enable, cancellation);
                }
                catch (UserManagementException e) when (e.Reason == UserManagementError.RootRoleMissing)
                {
                    await client.GrantRoleAsync(Principal.Root, Principal.Root, cancellation);
                    await client.ExecuteAsync(enable, cancellation);
                }

                return PrintState(context.Terminal, parsed, isEnabled: true);
            });
        return command.With(force, leavesOpen);
    }

    private static Command Disable(CommandContext context) => context.NewCommand(
        "disable", "Let everybody do everything", async (parsed, client, cancellation) =>
        {
            await client.DisableAuthAsync(cancellation);
            return PrintState(context.Terminal, parsed, isEnabled: false);
        });

    private static Command Status(CommandContext context) => context.NewCommand(
        "status", "Show whether authentication is enabled", async (parsed, client, cancellation) =>
        {
            var isEnabled = await client.IsAuthEnabledAsync(cancellation);
            if (isEnabled) await NoteOtherSpacesAsync(context.Terminal, client, cancellation);
            return PrintState(context.Terminal, parsed, isEnabled);
        });

    // Their list needs the role root, which the caller may not have.
    private static async Task NoteOtherSpacesAsync(
        Terminal terminal, RecoverKvClient client, CancellationToken cancellation)
    {
        if ((await client.StatusOfMembersAsync(cancellation)).Nodes.Any(node => node.Figures is { HasSpaces: true }))
            terminal.Error.WriteLine(
                $"{Failures.Prefix}note: this covers only the default key space; `recoverkv space list` shows which "
                + "others have authentication");
    }

    private static Command ResetRoot(CommandContext context)
    {
        var data = Arguments.NeverEmpty(new Option<string>("--data")
        {
            Description = "The data directory of one stopped node. Required.",
            HelpName = "DIR",
            Required = true,
        });
        var command = new Command("reset-root", "Set a new password for root through a data directory") { data };
        var newPassword = new NewPasswordArguments();
        newPassword.AddTo(command);
        command.SetAction(parsed =>
        {
            SpaceOption.Refuse(parsed, "reset-root changes the key space whose directory is --data");
            var directory = Path.GetFullPath(parsed.GetRequiredValue(data));
            if (!RootReset.IsDataDirectory(directory))
                throw new UsageException($"--data: {directory} is not the data directory of a node");
            RootReset.Prepare(directory, () => newPassword.Read(parsed, context, Principal.Root));
            return Print(
                context.Terminal, parsed,
                "Start the node. The new password takes effect when the cluster has a quorum.",
                json => json.WriteString("directory", directory));
        });
        return command;
    }

    private static int PrintState(Terminal terminal, ParseResult parsed, bool isEnabled) => Print(
        terminal, parsed, $"Authentication is {(isEnabled ? "enabled" : "disabled")}",
        json => json.WriteBoolean("enabled", isEnabled));
}
