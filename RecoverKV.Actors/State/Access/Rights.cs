using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.State;

/// <summary>R16: what one principal may do in one <see cref="AccessState"/>: all of its roles together.
/// Immutable.</summary>
internal sealed class Rights
{
    private const long OwnerOfNodes = -1;

    private static readonly RangeSet AllKeys = new([KeyRange.All]);

    /// <param name="user">The user.</param>
    /// <param name="roles">Its roles. The role root need not exist.</param>
    public Rights(UserEntry user, IEnumerable<RoleEntry?> roles)
    {
        var permissions = roles.SelectMany(role => role?.Permissions ?? []).ToList();
        (User, IsRoot) = (user, user.Roles.Contains(Principal.Root));
        Readable = IsRoot ? AllKeys : Except(PermissionType.Write);
        Writable = IsRoot ? AllKeys : Except(PermissionType.Read);

        RangeSet Except(PermissionType type) => new(permissions.Where(p => p.Type != type).Select(p => p.Range));
    }

    private Rights(UserEntry? user, bool isRoot, RangeSet readable, RangeSet writable) =>
        (User, IsRoot, Readable, Writable) = (user, isRoot, readable, writable);

    /// <summary>The rights of a node, which are unrestricted.</summary>
    public static Rights OfNode { get; } = new(null, true, AllKeys, AllKeys);

    /// <summary>The user; null for a node.</summary>
    public UserEntry? User { get; }

    /// <summary>What its sessions record as their owner. It is never 0.</summary>
    public long Owner => User?.Id ?? OwnerOfNodes;

    /// <summary>Whether it may administer the cluster.</summary>
    public bool IsRoot { get; }

    /// <summary>Whether it may take a backup, which shows all keys and the password hashes.</summary>
    public bool MayBackUp => IsRoot || User!.Roles.Contains(Principal.BackupRole);

    /// <summary>The keys that it may read.</summary>
    public RangeSet Readable { get; }

    /// <summary>The keys that it may write.</summary>
    public RangeSet Writable { get; }

    /// <summary>These rights, extended to the keys of the reserved prefix.</summary>
    public Rights WithReservedKeys =>
        field ??= new Rights(User, IsRoot, Readable.With(ReservedPrefix.Range), Writable.With(ReservedPrefix.Range));
}
