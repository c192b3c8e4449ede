using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using static RecoverKV.Host.Commands.AccessText;

namespace RecoverKV.Host.Commands;

/// <summary><c>role add|delete|show|list|grant-permission|revoke-permission</c></summary>
internal static class RoleCommands
{
    public static Command Create(CommandContext context) => JsonOutput.Group(
        "role", "Manage roles and their permissions on keys",
        Add(context), Delete(context), Show(context), List(context), Grant(context), Revoke(context));

    /// <summary>A role with what it allows. For the role root that is everything, whether or not it was
    /// added.</summary>
    public static async Task<RoleInfo> GetAsync(RecoverKvClient client, string name, CancellationToken cancellation)
    {
        try
        {
            var role = await client.GetRoleAsync(name, cancellation);
            if (name != Principal.Root) return role;
        }
        catch (UserManagementException e) when (e.Reason == UserManagementError.RoleNotFound && name == Principal.Root)
        {
            // It is built in.
        }

        return new RoleInfo(name, [new Permission(PermissionType.ReadWrite, KeyRange.All)]);
    }

    private static Command Add(CommandContext context)
    {
        var name = Role();
        var command = context.NewCommand("add", "Add a role", async (parsed, client, cancellation) =>
        {
            var role = parsed.GetRequiredValue(name);
            await client.AddRoleAsync(role, cancellation);
            return Print(context.Terminal, parsed, $"Role {role} created", json => json.WriteString("role", role));
        });
        return command.With(name);
    }

    private static Command Delete(CommandContext context)
    {
        var name = Role();
        var command = context.NewCommand(
            "delete", "Delete a role, and revoke it from all users", async (parsed, client, cancellation) =>
            {
                var role = parsed.GetRequiredValue(name);
                if (ChangeSummary.IsDryRun(parsed))
                    return await AccessDryRun.RunAsync(
                        context.Terminal, parsed, client, new(AccessAction.DeleteRole) { Role = role }, cancellation);
                await client.DeleteRoleAsync(role, cancellation);
                return Print(context.Terminal, parsed, $"Role {role} deleted", json => json.WriteString("role", role));
            });
        return command.With(name, ChangeSummary.NewOption());
    }

    private static Command Show(CommandContext context)
    {
        var name = Role();
        ByteFormOptions bytes = null!;
        var command = context.NewCommand(
            "show", "Show the permissions of a role", async (parsed, client, cancellation) =>
            {
                var role = await GetAsync(client, parsed.GetRequiredValue(name), cancellation);
                var form = bytes.Read(parsed);
                JsonOutput.Print(context.Terminal, parsed, RoleText.Of(role, form), json => json.WriteRole(role, form));
                return ExitCode.Done;
            });
        command.Add(name);
        bytes = new ByteFormOptions(command, "the printed keys");
        return command;
    }

    private static Command List(CommandContext context) => context.NewCommand(
        "list", "List the roles", async (parsed, client, cancellation) =>
            PrintNames(context.Terminal, parsed, "role", await client.ListRolesAsync(cancellation)));

    private static Command Grant(CommandContext context)
    {
        var name = Role();
        var type = new Argument<string>("TYPE") { Description = "read, write or readwrite." };
        type.CompletionSources.Add("read", "write", "readwrite");
        PermissionRangeArguments keys = null!;
        var command = context.NewCommand("grant-permission", "Let a role read or write keys", parsed =>
        {
            var role = parsed.GetRequiredValue(name);
            var permission = new Permission(TypeOf(parsed.GetRequiredValue(type)), keys.Read(parsed));
            return async (client, cancellation) =>
            {
                await client.GrantPermissionAsync(role, permission.Type, permission.Range, cancellation);
                var form = keys.FormOf(parsed);
                var text = $"Role {role} is granted {RoleText.Of(permission.Type)} on "
                    + RoleText.Of(permission.Range, form);
                return Print(context.Terminal, parsed, text, json =>
                {
                    json.WriteString("role", role);
                    json.WritePermission(permission, form);
                });
            };
        });
        command.With(name, type);
        keys = new PermissionRangeArguments(command);
        return command;
    }

    private static Command Revoke(CommandContext context)
    {
        var name = Role();
        PermissionRangeArguments keys = null!;
        var command = context.NewCommand("revoke-permission", "Revoke a permission from a role", parsed =>
        {
            var (role, range, form) = (parsed.GetRequiredValue(name), keys.Read(parsed), keys.FormOf(parsed));
            return async (client, cancellation) =>
            {
                if (ChangeSummary.IsDryRun(parsed))
                    return await AccessDryRun.RunAsync(
                        context.Terminal, parsed, client,
                        new(AccessAction.RevokePermission) { Role = role, Permission = new(default, range) },
                        cancellation);
                await client.RevokePermissionAsync(role, range, cancellation);
                var text = $"Permission on {RoleText.Of(range, form)} is revoked from role {role}";
                return Print(context.Terminal, parsed, text, json =>
                {
                    json.WriteString("role", role);
                    json.WriteRange(range, form);
                });
            };
        });
        command.Add(name);
        keys = new PermissionRangeArguments(command);
        return command.With(ChangeSummary.NewOption());
    }

    private static PermissionType TypeOf(string text) => text.ToUpperInvariant() switch
    {
        "READ" => PermissionType.Read,
        "WRITE" => PermissionType.Write,
        "READWRITE" => PermissionType.ReadWrite,
        _ => throw new UsageException($"TYPE: expected read, write or readwrite, got \"{text}\""),
    };
}
