using Grpc.Core;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's Auth service. Thread-safe.</summary>
internal sealed class AuthService(Backend backend)
{
    public async Task<Api.AuthEnableResponse> EnableAsync(
        Caller caller, Api.AuthEnableRequest _, CancellationToken cancellation) =>
        new() { Header = await ChangeAsync(caller, new(AccessAction.Enable), cancellation) };

    public async Task<Api.AuthDisableResponse> DisableAsync(
        Caller caller, Api.AuthDisableRequest _, CancellationToken cancellation) =>
        new() { Header = await ChangeAsync(caller, new(AccessAction.Disable), cancellation) };

    public async Task<Api.AuthStatusResponse> StatusAsync(
        Caller caller, Api.AuthStatusRequest _, CancellationToken cancellation)
    {
        var reply = await caller.AskAsync(AccessQuestion.Status, "", cancellation);
        var header = await backend.HeaderAsync(cancellation);
        return new() { Header = header, Enabled = reply.IsEnabled, AuthRevision = (ulong)reply.Revision };
    }

    public async Task<Api.AuthenticateResponse> AuthenticateAsync(
        Caller caller, Api.AuthenticateRequest request, CancellationToken cancellation)
    {
        var token = await backend.Logins.LoginAsync(request.Name, request.Password, caller.Origin, cancellation);
        var revision = await backend.Itself.RevisionAsync(ReadConsistency.Stale, cancellation);
        return new() { Header = backend.Header(revision), Token = token };
    }

    public async Task<Api.AuthUserAddResponse> AddUserAsync(
        Caller caller, Api.AuthUserAddRequest request, CancellationToken cancellation)
    {
        if (request.Name.Length == 0) throw EtcdErrors.UserEmpty;
        var password = request.Options is { NoPassword: true } ? "" : request.Password;
        var hash = await HashAsync(caller, password, request.HashedPassword, cancellation);
        var change = new ChangeAccess(AccessAction.AddUser) { User = request.Name, Hash = hash };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthUserChangePasswordResponse> ChangePasswordAsync(
        Caller caller, Api.AuthUserChangePasswordRequest request, CancellationToken cancellation)
    {
        var hash = await HashAsync(caller, request.Password, request.HashedPassword, cancellation);
        var change = new ChangeAccess(AccessAction.SetPassword) { User = request.Name, Hash = hash };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthUserDeleteResponse> DeleteUserAsync(
        Caller caller, Api.AuthUserDeleteRequest request, CancellationToken cancellation)
    {
        var change = new ChangeAccess(AccessAction.DeleteUser) { User = request.Name };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthUserGrantRoleResponse> GrantRoleAsync(
        Caller caller, Api.AuthUserGrantRoleRequest request, CancellationToken cancellation)
    {
        var change = new ChangeAccess(AccessAction.GrantRole) { User = request.User, Role = request.Role };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthUserRevokeRoleResponse> RevokeRoleAsync(
        Caller caller, Api.AuthUserRevokeRoleRequest request, CancellationToken cancellation)
    {
        var change = new ChangeAccess(AccessAction.RevokeRole) { User = request.Name, Role = request.Role };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthUserGetResponse> GetUserAsync(
        Caller caller, Api.AuthUserGetRequest request, CancellationToken cancellation)
    {
        var reply = await caller.AskAsync(AccessQuestion.User, request.Name, cancellation);
        return new() { Header = await backend.HeaderAsync(cancellation), Roles = { reply.Names } };
    }

    public async Task<Api.AuthUserListResponse> ListUsersAsync(
        Caller caller, Api.AuthUserListRequest _, CancellationToken cancellation)
    {
        var names = await NamesAsync(caller, AccessQuestion.Users, cancellation);
        return new() { Header = await backend.HeaderAsync(cancellation), Users = { names } };
    }

    public async Task<Api.AuthRoleAddResponse> AddRoleAsync(
        Caller caller, Api.AuthRoleAddRequest request, CancellationToken cancellation)
    {
        if (request.Name.Length == 0) throw EtcdErrors.RoleEmpty;
        var change = new ChangeAccess(AccessAction.AddRole) { Role = request.Name };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthRoleDeleteResponse> DeleteRoleAsync(
        Caller caller, Api.AuthRoleDeleteRequest request, CancellationToken cancellation)
    {
        var change = new ChangeAccess(AccessAction.DeleteRole) { Role = request.Role };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthRoleGrantPermissionResponse> GrantPermissionAsync(
        Caller caller, Api.AuthRoleGrantPermissionRequest request, CancellationToken cancellation)
    {
        var permission = Permissions.Native(request.Perm);
        var change = new ChangeAccess(AccessAction.GrantPermission) { Role = request.Name, Permission = permission };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthRoleRevokePermissionResponse> RevokePermissionAsync(
        Caller caller, Api.AuthRoleRevokePermissionRequest request, CancellationToken cancellation)
    {
        var range = Permissions.Range(request.Key, request.RangeEnd) ?? throw EtcdErrors.PermissionNotGranted;
        var permission = new Permission(PermissionType.ReadWrite, range);
        var change = new ChangeAccess(AccessAction.RevokePermission) { Role = request.Role, Permission = permission };
        return new() { Header = await ChangeAsync(caller, change, cancellation) };
    }

    public async Task<Api.AuthRoleGetResponse> GetRoleAsync(
        Caller caller, Api.AuthRoleGetRequest request, CancellationToken cancellation)
    {
        var reply = await caller.AskAsync(AccessQuestion.Role, request.Role, cancellation);
        var permissions = reply.Permissions.Select(Permissions.Etcd);
        return new() { Header = await backend.HeaderAsync(cancellation), Perm = { permissions } };
    }

    public async Task<Api.AuthRoleListResponse> ListRolesAsync(
        Caller caller, Api.AuthRoleListRequest _, CancellationToken cancellation)
    {
        var names = await NamesAsync(caller, AccessQuestion.Roles, cancellation);
        return new() { Header = await backend.HeaderAsync(cancellation), Roles = { names } };
    }

    private static Task<List<string>> NamesAsync(
        Caller caller, AccessQuestion question, CancellationToken cancellation) => caller.Response.CollectAsync(
        async () =>
        {
            for (var names = new List<string>(); ;)
            {
                var page = await caller.AskAsync(question, names.Count == 0 ? "" : names[^1], cancellation);
                names.AddRange(page.Names);
                if (!page.More) return names;
            }
        },
        cancellation);

    // The rule of the method has been checked, so only root can make the node spend this time.
    private Task<ReadOnlyMemory<byte>> HashAsync(
        Caller caller, string password, string hashed, CancellationToken cancellation) => hashed.Length == 0
        ? backend.Logins.HashAsync(password, caller.Origin, cancellation)
        : throw EtcdErrors.Other(StatusCode.InvalidArgument, "hashedPassword is not supported; send the password");

    private async Task<Api.ResponseHeader> ChangeAsync(
        Caller caller, ChangeAccess change, CancellationToken cancellation) =>
        backend.Header((await caller.ChangeAccessAsync(change, cancellation)).Revision);
}
