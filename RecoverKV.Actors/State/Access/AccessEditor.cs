using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using static RecoverKV.Client.Contracts.Principal;

namespace RecoverKV.Actors.State;

/// <summary>R16: what a <see cref="ChangeAccess"/> does, by etcd's rules. Whether its sender may do so has been checked
/// already.</summary>
internal static class AccessEditor
{
    /// <summary>The next state, or the reason why the change failed.</summary>
    private readonly record struct Outcome(AccessState? State, Denial? Failure)
    {
        public static implicit operator Outcome(AccessState state) => new(state, null);

        public static implicit operator Outcome(Denial failure) => new(null, failure);
    }

    private static Denial RootRequired => new(
        AccessError.RootRequired, "the user root must keep the role root while authentication is enabled");

    /// <summary>Applies a change. If it fails, returns the reason and leaves the state unchanged.</summary>
    public static Denial? Apply(ref AccessState state, Uid uid, ChangeAccess change)
    {
        var (next, failure) = Change(state, uid.Value, change);
        if (next is null || next == state) return failure;
        if (next.Bytes > AccessState.MaxBytes && next.Bytes > state.Bytes)
        {
            return new Denial(
                AccessError.TooLarge, $"all users and roles together must not exceed {AccessState.MaxBytes} bytes");
        }

        state = next.With(new AccessSwitch(next.IsEnabled, state.Revision + 1));
        return null;
    }

    /// <summary>The failure for a user that does not exist.</summary>
    public static Denial NoUser(string name) => new(AccessError.UserUnknown, $"there is no user {Quote(name)}");

    /// <summary>The failure for a role that does not exist.</summary>
    public static Denial NoRole(string name) => new(AccessError.RoleUnknown, $"there is no role {Quote(name)}");

    private static Outcome Change(AccessState state, long uid, ChangeAccess change)
    {
        var (user, role) = (state.Users.GetValueOrDefault(change.User), state.Roles.GetValueOrDefault(change.Role));
        return change.Action switch
        {
            AccessAction.Enable => state.IsEnabled ? state : Enable(state),
            AccessAction.Disable => state.IsEnabled ? state.With(new AccessSwitch(false, state.Revision)) : state,
            AccessAction.AddUser when user is not null =>
                new Denial(AccessError.UserExists, $"the user {Quote(change.User)} exists already"),
            AccessAction.AddUser => state.With(new UserEntry(uid, change.User, change.Hash, uid, [])),
            AccessAction.AddRole when role is not null =>
                new Denial(AccessError.RoleExists, $"the role {Quote(change.Role)} exists already"),
            AccessAction.AddRole => state.With(new RoleEntry(uid, change.Role, [])),
            AccessAction.DeleteRole when state.IsEnabled && change.Role == Root => RootRequired,
            AccessAction.DeleteRole or AccessAction.GrantPermission or AccessAction.RevokePermission =>
                role is null ? NoRole(change.Role) : ChangeRole(state, role, change),
            _ => user is null ? NoUser(change.User) : ChangeUser(state, user, uid, change),
        };
    }

    private static Outcome Enable(AccessState state) => state.Users.GetValueOrDefault(Root) switch
    {
        null => new Denial(AccessError.RootUserMissing, "authentication needs a user named root; add it first"),
        { Roles: var roles } when !roles.Contains(Root) =>
            new Denial(AccessError.RootRoleMissing, "the user root does not have the role root; grant it first"),
        _ => state.With(new AccessSwitch(true, state.Revision)),
    };

    private static Outcome ChangeUser(AccessState state, UserEntry user, long uid, ChangeAccess change)
    {
        var (isProtected, hasRole) = (state.IsEnabled && user.Name == Root, user.Roles.Contains(change.Role));
        return change.Action switch
        {
            AccessAction.DeleteUser => isProtected ? RootRequired : state.Without(user),
            AccessAction.SetPassword => Put(state, user with { Hash = change.Hash, Login = uid }),
            AccessAction.GrantRole when hasRole => state,
            AccessAction.GrantRole when change.Role != Root && !state.Roles.ContainsKey(change.Role) =>
                NoRole(change.Role),
            AccessAction.GrantRole =>
                Put(state, user with { Roles = [.. user.Roles.Append(change.Role).Order(StringComparer.Ordinal)] }),
            AccessAction.RevokeRole when isProtected && change.Role == Root => RootRequired,
            AccessAction.RevokeRole when hasRole => state.With(WithoutRole(user, change.Role)),
            AccessAction.RevokeRole => new Denial(
                AccessError.RoleNotGranted, $"the user {Quote(user.Name)} does not have the role {Quote(change.Role)}"),
            _ => throw new InvariantViolationException("unknown change of users and roles"),
        };
    }

    private static Outcome ChangeRole(AccessState state, RoleEntry role, ChangeAccess change)
    {
        if (change.Action == AccessAction.DeleteRole)
        {
            return state.Users.Values.Where(user => user.Roles.Contains(role.Name))
                .Aggregate(state.Without(role), (next, user) => next.With(WithoutRole(user, role.Name)));
        }

        var permission = change.Permission ?? throw new InvariantViolationException("an entry lacks its permission");
        var others = Array.FindAll(role.Permissions, other => !other.Range.HasBoundsOf(permission.Range));
        if (change.Action == AccessAction.GrantPermission)
            return Put(state, role with { Permissions = [.. others.Append(permission).OrderBy(FirstKey)] });
        return others.Length < role.Permissions.Length
            ? state.With(role with { Permissions = others })
            : new Denial(
                AccessError.PermissionNotGranted,
                $"the role {Quote(role.Name)} has no permission on exactly {KeyText.Of(permission.Range)}");
    }

    private static Key FirstKey(Permission permission) => new(permission.Range.From);

    private static UserEntry WithoutRole(UserEntry user, string role) =>
        user with { Roles = Array.FindAll(user.Roles, other => other != role) };

    private static Outcome Put(AccessState state, AccessEntry entry) =>
        AccessRecord.Of(entry) is { Bytes.Length: <= AccessRecord.MaxBytes } record
            ? state.With(record)
            : new Denial(
                AccessError.TooLarge,
                $"the roles of a user, and the permissions of a role, must not exceed {AccessRecord.MaxBytes} bytes");
}
