using System.Collections.Immutable;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.ReferenceModel;

/// <summary>A user. Its id is the uid that added it, and its login the uid that set its password.</summary>
internal sealed record ReferenceUser(long Id, long Login, ImmutableHashSet<string> Roles);

/// <summary>R16 once more, as plainly as can be: the users and roles at one uid, and what they allow.</summary>
internal sealed record ReferenceAccess(
    bool IsEnabled, ImmutableDictionary<string, ReferenceUser> Users,
    ImmutableDictionary<string, ImmutableList<Permission>> Roles)
{
    public static readonly ReferenceAccess None = new(
        false, ImmutableDictionary<string, ReferenceUser>.Empty,
        ImmutableDictionary<string, ImmutableList<Permission>>.Empty);

    /// <summary>Whose sessions a principal uses; null if it is no current user.</summary>
    public long? OwnerOf(Principal? who) => who?.Kind == PrincipalKind.Node ? -1 : UserOf(who)?.Id;

    public bool MayRead(Principal? who, Key key) => May(who, PermissionType.Read, KeyRange.Only(key));

    // A range is covered if its start is, and so is every point in it at which a permission ends.
    public bool May(Principal? who, PermissionType type, KeyRange range)
    {
        if (!IsEnabled || IsRoot(who)) return true;
        if (UserOf(who) is not { } user) return false;
        var granted = user.Roles.SelectMany(role => Roles[role])
            .Where(p => p.Type == type || p.Type == PermissionType.ReadWrite).Select(p => p.Range).ToList();
        return granted.Select(other => other.To).OfType<ReadOnlyMemory<byte>>().Append(range.From)
            .Select(point => new Key(point)).Where(range.Contains)
            .All(point => granted.Exists(other => other.Contains(point)));
    }

    /// <summary>Whether a principal may read, or write, all keys of a lease.</summary>
    public bool May(Principal? who, PermissionType type, long lease, IEnumerable<KeyValue> keys) =>
        keys.Where(item => item.Lease == lease).All(item => May(who, type, KeyRange.Only(item.Key)));

    /// <summary>Whether the sender of a write may make it while these keys exist.</summary>
    public bool Allows(WriteRequest request, Principal? who, IEnumerable<KeyValue> keys)
    {
        bool Reads(KeyRange range) => May(who, PermissionType.Read, range);
        bool Writes(KeyRange range) => May(who, PermissionType.Write, range);

        bool Runs(Transaction transaction) => transaction.Conditions.All(condition => Reads(condition.Range))
            && transaction.Then.Concat(transaction.Else).All(operation => operation switch
            {
                TransactionOperation.Put put => Writes(KeyRange.Only(put.Key))
                    && (!put.ReturnPrevious || Reads(KeyRange.Only(put.Key)))
                    && (put.Lease == 0 || May(who, PermissionType.Write, put.Lease, keys)),
                TransactionOperation.Delete delete =>
                    Writes(delete.Range) && (!delete.ReturnPrevious || Reads(delete.Range)),
                TransactionOperation.Read read => Reads(read.Query.Range),
                _ => Runs(((TransactionOperation.Nested)operation).Transaction),
            });

        if (!IsEnabled || IsRoot(who)) return true;
        return UserOf(who) is not null && request.Command switch
        {
            null => request.Operations.All(o => (o.Kind == OperationKind.Check || Writes(KeyRange.Only(o.Key)))
                && (Reads(KeyRange.Only(o.Key)) || (!request.ReturnPrevious
                    && o is { Kind: OperationKind.Put or OperationKind.Delete, ExpectedUid: null }))),
            Transaction transaction => Runs(transaction),
            RevokeLease revoke => May(who, PermissionType.Write, revoke.Lease, keys),
            var other => other is GrantLease,
        };
    }

    /// <summary>The users and roles after a change; null if it fails. The simulator leaves the user root
    /// alone.</summary>
    public ReferenceAccess? After(ChangeAccess change, long uid)
    {
        var (user, role) = (Users.GetValueOrDefault(change.User), Roles.GetValueOrDefault(change.Role));
        var others = role?.RemoveAll(other => other with { Type = change.Permission?.Type ?? 0 } == change.Permission);
        ReferenceAccess With(ReferenceUser next) => this with { Users = Users.SetItem(change.User, next) };
        ReferenceAccess WithRole(ImmutableList<Permission> next) =>
            this with { Roles = Roles.SetItem(change.Role, next) };
        return change.Action switch
        {
            AccessAction.Enable when IsRoot(Principal.Named(Principal.Root)) => this with { IsEnabled = true },
            AccessAction.Disable => this with { IsEnabled = false },
            AccessAction.AddUser when user is null => With(new ReferenceUser(uid, uid, [])),
            AccessAction.DeleteUser when user is not null => this with { Users = Users.Remove(change.User) },
            AccessAction.SetPassword when user is not null => With(user with { Login = uid }),
            AccessAction.GrantRole when user is not null && (role is not null || change.Role == Principal.Root) =>
                With(user with { Roles = user.Roles.Add(change.Role) }),
            AccessAction.RevokeRole when user?.Roles.Contains(change.Role) == true =>
                With(user with { Roles = user.Roles.Remove(change.Role) }),
            AccessAction.AddRole when role is null => WithRole([]),
            AccessAction.DeleteRole when role is not null => new ReferenceAccess(
                IsEnabled,
                Users.ToImmutableDictionary(
                    u => u.Key, u => u.Value with { Roles = u.Value.Roles.Remove(change.Role) }),
                Roles.Remove(change.Role)),
            AccessAction.GrantPermission when others is not null => WithRole(others.Add(change.Permission!)),
            AccessAction.RevokePermission when others?.Count < role?.Count => WithRole(others),
            _ => null,
        };
    }

    private ReferenceUser? UserOf(Principal? who) =>
        who is not null && Users.TryGetValue(who.Name, out var user) && (who.Login == 0 || who.Login == user.Login)
            ? user
            : null;

    private bool IsRoot(Principal? who) =>
        who?.Kind == PrincipalKind.Node || UserOf(who)?.Roles.Contains(Principal.Root) == true;
}
