using System.CommandLine;
using RecoverKV.Actors.Access;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Commands.Changes;

/// <summary>Applies a change of users and roles to a local copy, with the code that the nodes use.</summary>
internal static class AccessDryRun
{
    public static async Task<int> RunAsync(
        Terminal terminal, ParseResult parsed, RecoverKvClient client, ChangeAccess change,
        CancellationToken cancellation)
    {
        var users = await RequireRootAsync(client, "change users and roles", cancellation);
        var view = await client.ReadViewAsync(ReadConsistency.Stale, cancellation);
        var limits = RequestLimits.None with { Key = view.MaxKeyBytes };
        if (limits.Check(change) is { } problem) throw new InvalidRequestException(problem);

        var state = AccessState.Empty.With(new AccessSwitch(await client.IsAuthEnabledAsync(cancellation), 1));
        foreach (var name in users.Where(name => change.User is "" || name == change.User))
        {
            var user = await client.GetUserAsync(name, cancellation);
            if (name == change.User || user.Roles.Contains(change.Role))
                state = state.With(new UserEntry(state.Records.Count + 1, name, default, 1, [.. user.Roles]));
        }

        if ((await client.ListRolesAsync(cancellation)).Contains(change.Role))
        {
            var role = await client.GetRoleAsync(change.Role, cancellation);
            state = state.With(new RoleEntry(state.Records.Count + 1, change.Role, [.. role.Permissions]));
        }

        string[] affected = [.. state.Users.Keys];
        if (AccessEditor.Apply(ref state, Uid.Zero, change) is { } denial)
            throw Refusals.ExceptionOf(denial.Error, "The write was not applied", denial.Text);
        new ChangeSummary(ChangeSummary.ActionOf(parsed), client.Space, null)
        {
            Details =
            [
                ("change", ActionText.Of(change)),
                ("users", string.Join(", ", affected.Select(Principal.Quote).DefaultIfEmpty("none"))),
            ],
            Warnings = await LockoutCheck.WarningsAsync(client, change, cancellation),
            WriteDetails = json => json.WriteStrings("users", affected),
        }.Announce(terminal, parsed);
        return ExitCode.Done;
    }

    /// <summary>Lists the users, which is a read that needs the role root, as <paramref name="action"/> does.</summary>
    public static async Task<IReadOnlyList<string>> RequireRootAsync(
        RecoverKvClient client, string action, CancellationToken cancellation)
    {
        try
        {
            return await client.ListUsersAsync(cancellation);
        }
        catch (PermissionDeniedException e)
        {
            throw new PermissionDeniedException(
                e.Message.Replace("show other users and roles", action, StringComparison.Ordinal));
        }
    }
}
