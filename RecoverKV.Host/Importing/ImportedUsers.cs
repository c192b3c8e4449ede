using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Host.Records;
using RecoverKV.Server.Etcd;
using Api = RecoverKV.Server.Etcd.Api;

namespace RecoverKV.Host.Importing;

/// <summary>
/// etcd's roles and users, as the state of a new cluster. etcd does not reveal passwords, so the users have none, and
/// authentication is disabled. What cannot be copied exactly is left out with a warning, so that nobody gains a right.
/// Not thread-safe.
/// </summary>
internal sealed class ImportedUsers(EtcdConnection etcd)
{
    private readonly List<string> _warnings = [];
    private AccessState _state = AccessState.Empty;

    // The id of a user or role is normally the uid of the write that added it. No write reaches these.
    private long _nextId = 1L << 62;

    /// <summary>What is copied.</summary>
    public AccessState State => _state;

    /// <summary>What is left out, and why.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>Reads them. etcd keeps no history of them, so they are read as they are now.</summary>
    /// <exception cref="ImportException">etcd cannot be read.</exception>
    public async Task ReadAsync(CancellationToken cancellation)
    {
        try
        {
            var roles = await etcd.CallAsync<Api.AuthRoleListResponse>(
                "Auth/RoleList", new Api.AuthRoleListRequest(), cancellation);
            foreach (var role in roles.Roles) await ReadRoleAsync(role, cancellation);
            var users = await etcd.CallAsync<Api.AuthUserListResponse>(
                "Auth/UserList", new Api.AuthUserListRequest(), cancellation);
            foreach (var user in users.Users) await ReadUserAsync(user, cancellation);
        }
        catch (ImportException e) when (e.IsDenied || e.IsUnimplemented)
        {
            _state = AccessState.Empty;
            _warnings.Clear();
            _warnings.Add("etcd's users and roles are not copied: " + (e.IsDenied
                ? "only a user with the role root can read them, and the new cluster has authentication disabled"
                : "the server does not have that API"));
        }
    }

    private static string Quote(string name) => $"\"{Excerpt.Escape(name, Principal.MaxNameBytes)}\"";

    private async Task ReadRoleAsync(string name, CancellationToken cancellation)
    {
        var role = await etcd.CallAsync<Api.AuthRoleGetResponse>(
            "Auth/RoleGet", new Api.AuthRoleGetRequest { Role = name }, cancellation);
        if (!Add($"the role {Quote(name)}", name, new(AccessAction.AddRole) { Role = name })) return;
        foreach (var given in role.Perm)
        {
            var what = $"the permission of the role {Quote(name)} on {Excerpt.Of(given.Key.Span)}";
            if (!Enum.IsDefined(given.PermType) || Permissions.Range(given.Key, given.RangeEnd) is not { } range)
            {
                _warnings.Add($"{what} is not copied: it allows nothing");
                continue;
            }

            // etcd can list one range twice and then allows both; here a second grant replaces the first.
            var type = (PermissionType)given.PermType;
            if (_state.Roles[name].Permissions.Any(other => other.Range.HasBoundsOf(range) && other.Type != type))
                type = PermissionType.ReadWrite;
            Apply(what, new(AccessAction.GrantPermission) { Role = name, Permission = new Permission(type, range) });
        }
    }

    private async Task ReadUserAsync(string name, CancellationToken cancellation)
    {
        var user = await etcd.CallAsync<Api.AuthUserGetResponse>(
            "Auth/UserGet", new Api.AuthUserGetRequest { Name = name }, cancellation);
        if (!Add($"the user {Quote(name)}", name, new(AccessAction.AddUser) { User = name })) return;
        foreach (var role in user.Roles)
            Apply(
                $"the role {Quote(role)} of the user {Quote(name)}",
                new(AccessAction.GrantRole) { User = name, Role = role });
    }

    private bool Add(string what, string name, ChangeAccess change)
    {
        if (Principal.IsName(name)) return Apply(what, change);
        _warnings.Add(
            $"{what} is not copied: a name must have 1 to {Principal.MaxNameBytes} bytes and no control characters");
        return false;
    }

    private bool Apply(string what, ChangeAccess change)
    {
        if (AccessEditor.Apply(ref _state, new Uid(_nextId++), change) is not { } denial) return true;
        _warnings.Add($"{what} is not copied: {denial.Text}");
        return false;
    }
}
