using System.CommandLine;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Commands.Changes;
using static RecoverKV.Host.Commands.AccessText;

namespace RecoverKV.Host.Commands;

/// <summary><c>user add|delete|show|list|passwd|grant-role|revoke-role</c></summary>
internal static class UserCommands
{
    public static Command Create(CommandContext context) => JsonOutput.Group(
        "user", "Manage users, their passwords and their roles",
        Add(context), Delete(context), Show(context), List(context), ChangePassword(context),
        ChangeRole(context, grants: true), ChangeRole(context, grants: false));

    private static Command Add(CommandContext context)
    {
        var (name, newPassword) = (User(), new NewPasswordArguments());
        var noPassword = Arguments.Flag("--no-password", "The user logs in only with a client certificate.");
        var role = new Option<string[]>("--role")
        {
            Description = "Grant this role to the new user. Can be repeated.",
            HelpName = "ROLE",
        };
        var command = context.NewCommand("add", "Add a user", parsed =>
        {
            var (user, hasPassword) = (parsed.GetRequiredValue(name), !parsed.GetValue(noPassword));
            if (!hasPassword && newPassword.HasFile(parsed))
                throw new UsageException("--no-password cannot be used with --new-password-file");
            if (hasPassword && user.Contains(':', StringComparison.Ordinal))
                throw new UsageException(
                    $"USER has a colon: {PasswordInput.NoArgument}; {NewPasswordArguments.Advice}");
            var roles = parsed.GetValue(role) ?? [];
            if (roles.Contains("")) throw new UsageException("--role must not be empty");
            var password = hasPassword ? newPassword.Read(parsed, context, user) : null;
            return async (client, cancellation) =>
            {
                // A mistyped role must not leave a user behind.
                foreach (var granted in roles) await RoleCommands.GetAsync(client, granted, cancellation);
                await client.AddUserAsync(user, password, cancellation);
                foreach (var granted in roles) await client.GrantRoleAsync(user, granted, cancellation);
                return Print(context.Terminal, parsed, $"User {user} created", json => json.WriteString("user", user));
            };
        });
        command.With(name, noPassword, role);
        newPassword.AddTo(command);
        return command;
    }

    private static Command Delete(CommandContext context)
    {
        var name = User();
        var command = context.NewCommand("delete", "Delete a user", async (parsed, client, cancellation) =>
        {
            var user = parsed.GetRequiredValue(name);
            var change = new ChangeAccess(AccessAction.DeleteUser) { User = user };
            if (ChangeSummary.IsDryRun(parsed))
                return await AccessDryRun.RunAsync(context.Terminal, parsed, client, change, cancellation);
            Warnings.Print(context.Terminal, await LockoutCheck.WarningsAsync(client, change, cancellation));
            await client.DeleteUserAsync(user, cancellation);
            return Print(context.Terminal, parsed, $"User {user} deleted", json => json.WriteString("user", user));
        });
        return command.With(name, ChangeSummary.NewOption());
    }

    private static Command Show(CommandContext context)
    {
        var name = User();
        var detail = Arguments.Flag("--detail", "Also show the permissions of each role.");
        var command = context.NewCommand("show", "Show the roles of a user", async (parsed, client, cancellation) =>
        {
            var user = await client.GetUserAsync(parsed.GetRequiredValue(name), cancellation);
            List<RoleInfo> details = [];
            foreach (var role in parsed.GetValue(detail) ? user.Roles : [])
                details.Add(await RoleCommands.GetAsync(client, role, cancellation));
            string[] lines =
            [
                Printable.Line($"User: {user.Name}"), Printable.Line($"Roles: {string.Join(' ', user.Roles)}"),
                .. details.Select(role => $"\n{RoleText.Of(role, ByteForm.Text)}"),
            ];
            JsonOutput.Print(context.Terminal, parsed, string.Join('\n', lines), json =>
            {
                json.WriteString("user", user.Name);
                json.WriteStrings("roles", user.Roles);
                json.WriteBoolean("hasPassword", user.HasPassword);
                if (parsed.GetValue(detail))
                    json.WriteObjects("details", details, role => json.WriteRole(role, ByteForm.Text));
            });
            return ExitCode.Done;
        });
        return command.With(name, detail);
    }

    private static Command List(CommandContext context) => context.NewCommand(
        "list", "List the users", async (parsed, client, cancellation) =>
            PrintNames(context.Terminal, parsed, "user", await client.ListUsersAsync(cancellation)));

    private static Command ChangePassword(CommandContext context)
    {
        var (name, newPassword) = (User(), new NewPasswordArguments());
        var command = context.NewCommand("passwd", "Change the password of a user", parsed =>
        {
            var user = parsed.GetRequiredValue(name);
            if (user.Contains(':', StringComparison.Ordinal))
                throw new UsageException(
                    $"USER has a colon: {PasswordInput.NoArgument}; {NewPasswordArguments.Advice}");
            var password = newPassword.Read(parsed, context, user);
            return async (client, cancellation) =>
            {
                await client.ChangePasswordAsync(user, password, cancellation);
                return Print(context.Terminal, parsed, "Password updated", json => json.WriteString("user", user));
            };
        });
        command.Add(name);
        newPassword.AddTo(command);
        return command;
    }

    private static Command ChangeRole(CommandContext context, bool grants)
    {
        var (userName, roleName) = (User(), Role());
        var command = context.NewCommand(
            grants ? "grant-role" : "revoke-role", grants ? "Grant a role to a user" : "Revoke a role from a user",
            async (parsed, client, cancellation) =>
            {
                var (user, role) = (parsed.GetRequiredValue(userName), parsed.GetRequiredValue(roleName));
                var action = grants ? AccessAction.GrantRole : AccessAction.RevokeRole;
                var change = new ChangeAccess(action) { User = user, Role = role };
                if (ChangeSummary.IsDryRun(parsed))
                    return await AccessDryRun.RunAsync(context.Terminal, parsed, client, change, cancellation);
                Warnings.Print(context.Terminal, await LockoutCheck.WarningsAsync(client, change, cancellation));
                await (grants
                    ? client.GrantRoleAsync(user, role, cancellation)
                    : client.RevokeRoleAsync(user, role, cancellation));
                var text = $"Role {role} is {(grants ? "granted to" : "revoked from")} user {user}";
                return Print(context.Terminal, parsed, text, json =>
                {
                    json.WriteString("user", user);
                    json.WriteString("role", role);
                });
            });
        if (!grants) command.Add(ChangeSummary.NewOption());
        return command.With(userName, roleName);
    }
}
