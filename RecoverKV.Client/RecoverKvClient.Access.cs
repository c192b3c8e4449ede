using System.Runtime.CompilerServices;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client;

// Users, roles and the switch for authentication.
public sealed partial class RecoverKvClient
{
    private AccessQuestions AccessQuestions => new(Map, _core.PendingRequests, _clock, _options.Deadline);

    /// <summary>Enables authentication. From then on, each request needs a user whose roles allow it.</summary>
    /// <exception cref="UserManagementException">There is no user <c>root</c> with the role <c>root</c>.</exception>
    /// <exception cref="InvalidRequestException">This is the default space, and another key space has no
    /// authentication. Enable it there first.</exception>
    public Task EnableAuthAsync(CancellationToken cancellationToken = default) =>
        ChangeAccessAsync("auth_enable", new(AccessAction.Enable), cancellationToken);

    /// <summary>Disables authentication. The users and roles are kept.</summary>
    public Task DisableAuthAsync(CancellationToken cancellationToken = default) =>
        ChangeAccessAsync("auth_disable", new(AccessAction.Disable), cancellationToken);

    /// <summary>Returns whether authentication is enabled. This needs no user.</summary>
    public Task<bool> IsAuthEnabledAsync(CancellationToken cancellationToken = default) =>
        RunAsync("auth_status", async () =>
            (await AccessQuestions.AskAsync(new(0, AccessQuestion.Status), cancellationToken).ConfigureAwait(false))
            .IsEnabled);

    /// <summary>Adds a user without any role.</summary>
    /// <param name="name">The name of the user: at most 128 bytes, without control characters.</param>
    /// <param name="password">Its password, or null for a user that logs in only with a client certificate. The client
    /// sends only a hash, which takes about 0.2 s to compute.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still be applied.</param>
    /// <exception cref="UserManagementException">The user exists.</exception>
    /// <exception cref="ArgumentException">The password is empty or too long, or would be sent without TLS.</exception>
    public Task AddUserAsync(string name, string? password, CancellationToken cancellationToken = default) =>
        SetPasswordAsync("user_add", AccessAction.AddUser, name, password, cancellationToken);

    /// <summary>
    /// Replaces the password of a user, which ends its logins. If it is this client's own user, the client continues
    /// with the new password.
    /// </summary>
    /// <param name="name">The name of the user.</param>
    /// <param name="password">The new password, or null to allow only logins with a client certificate.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still be applied.</param>
    /// <exception cref="UserManagementException">The user does not exist.</exception>
    /// <exception cref="ArgumentException">The password is empty or too long, or would be sent without TLS.</exception>
    public Task ChangePasswordAsync(string name, string? password, CancellationToken cancellationToken = default) =>
        SetPasswordAsync("user_passwd", AccessAction.SetPassword, name, password, cancellationToken);

    /// <summary>Deletes a user, which ends its logins. Its keys and leases remain.</summary>
    /// <exception cref="UserManagementException">The user does not exist, or it is <c>root</c> and authentication is
    /// enabled.</exception>
    public Task DeleteUserAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAccessAsync("user_delete", new(AccessAction.DeleteUser) { User = Name(name) }, cancellationToken);

    /// <summary>Gets a user with its roles. A user without the role <c>root</c> may get only itself.</summary>
    /// <exception cref="UserManagementException">The user does not exist.</exception>
    public Task<UserInfo> GetUserAsync(string name, CancellationToken cancellationToken = default)
    {
        var request = new AccessRequest(0, AccessQuestion.User, Name(name));
        return RunAsync("user_get", async () =>
        {
            var reply = await AccessQuestions.AskAsync(request, cancellationToken).ConfigureAwait(false);
            return new UserInfo(name, reply.Names, reply.HasPassword);
        });
    }

    /// <summary>Lists the names of all users in ordinal order. A long list is read in several requests.</summary>
    public Task<IReadOnlyList<string>> ListUsersAsync(CancellationToken cancellationToken = default) =>
        RunAsync("user_list", () => AccessQuestions.ListAsync(AccessQuestion.Users, cancellationToken));

    /// <summary>Grants a role to a user. The role <c>root</c> allows everything and need not be added first.</summary>
    /// <exception cref="UserManagementException">The user or the role does not exist.</exception>
    public Task GrantRoleAsync(string user, string role, CancellationToken cancellationToken = default) =>
        ChangeAccessAsync(
            "user_grant_role", new(AccessAction.GrantRole) { User = Name(user), Role = Name(role) }, cancellationToken);

    /// <summary>Revokes a role from a user.</summary>
    /// <exception cref="UserManagementException">The user does not exist or does not have the role.</exception>
    public Task RevokeRoleAsync(string user, string role, CancellationToken cancellationToken = default) =>
        ChangeAccessAsync(
            "user_revoke_role", new(AccessAction.RevokeRole) { User = Name(user), Role = Name(role) },
            cancellationToken);

    /// <summary>Adds a role without any permission.</summary>
    /// <exception cref="UserManagementException">The role exists.</exception>
    public Task AddRoleAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAccessAsync("role_add", new(AccessAction.AddRole) { Role = Name(name) }, cancellationToken);

    /// <summary>Deletes a role, and revokes it from all users.</summary>
    /// <exception cref="UserManagementException">The role does not exist.</exception>
    public Task DeleteRoleAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAccessAsync("role_delete", new(AccessAction.DeleteRole) { Role = Name(name) }, cancellationToken);

    /// <summary>Gets a role with its permissions. A user without the role <c>root</c> may get only its own
    /// roles.</summary>
    /// <exception cref="UserManagementException">The role does not exist.</exception>
    public Task<RoleInfo> GetRoleAsync(string name, CancellationToken cancellationToken = default)
    {
        var request = new AccessRequest(0, AccessQuestion.Role, Name(name));
        return RunAsync("role_get", async () => new RoleInfo(
            name, (await AccessQuestions.AskAsync(request, cancellationToken).ConfigureAwait(false)).Permissions));
    }

    /// <summary>Lists the names of all roles in ordinal order. A long list is read in several requests.</summary>
    public Task<IReadOnlyList<string>> ListRolesAsync(CancellationToken cancellationToken = default) =>
        RunAsync("role_list", () => AccessQuestions.ListAsync(AccessQuestion.Roles, cancellationToken));

    /// <summary>Grants a permission to a role. It replaces a permission of the role on exactly the same keys.</summary>
    /// <param name="role">The name of the role.</param>
    /// <param name="type">What the role may do.</param>
    /// <param name="range">The keys, such as <c>KeyRange.Prefix("shop/")</c> or <c>KeyRange.Only("motd")</c>.</param>
    /// <param name="cancellationToken">Cancels the wait. A change that has been sent may still be applied.</param>
    /// <exception cref="UserManagementException">The role does not exist.</exception>
    public Task GrantPermissionAsync(
        string role, PermissionType type, KeyRange range, CancellationToken cancellationToken = default) =>
        Enum.IsDefined(type)
            ? ChangeAccessAsync(
                "role_grant_permission",
                new(AccessAction.GrantPermission) { Role = Name(role), Permission = new(type, range) },
                cancellationToken)
            : throw new ArgumentOutOfRangeException(nameof(type));

    /// <summary>Revokes the permission of a role on exactly this range. Watches that depend on it end.</summary>
    /// <exception cref="UserManagementException">The role does not exist or has no such permission.</exception>
    public Task RevokePermissionAsync(string role, KeyRange range, CancellationToken cancellationToken = default) =>
        ChangeAccessAsync(
            "role_revoke_permission",
            new(AccessAction.RevokePermission) { Role = Name(role), Permission = new(PermissionType.Read, range) },
            cancellationToken);

    private static string Name(string name, [CallerArgumentExpression(nameof(name))] string? argument = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name, argument);
        return name;
    }

    private Task<WriteResult> ChangeAccessAsync(
        string operation, ChangeAccess change, CancellationToken cancellation) =>
        _telemetry.Start(operation).Track(DoAsync(change, Deadline, cancellation));

    private Task<WriteResult> SetPasswordAsync(
        string operation, AccessAction action, string name, string? password, CancellationToken cancellation)
    {
        var change = new ChangeAccess(action) { User = Name(name) };
        if (password is null) return ChangeAccessAsync(operation, change, cancellation);
        RecoverKvClientOptions.CheckPassword(password);
        // A hash is enough to guess a weak password offline.
        _options.CheckPasswordTargets(Map.Table!.All.Select(node => node.Where));
        var own = name == _options.User ? _login : null;
        return RunAsync(operation, async () =>
        {
            var hashing = WorkerThreads.RunAsync(() => PasswordHash.Create(password));
            change = change with { Hash = await Loop.ResumeAfterAsync(hashing).ConfigureAwait(false) };
            cancellation.ThrowIfCancellationRequested();
            own?.Propose(password);
            try
            {
                var result = await DoAsync(change, Deadline, cancellation).ConfigureAwait(false);
                own?.Adopt(password);
                return result;
            }
            catch (RecoverKvException e) when (e is not OutcomeUnknownException)
            {
                own?.Propose(null);
                throw;
            }
        });
    }
}
