using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>R16: a part of an <see cref="AccessState"/> that is stored as one <see cref="AccessRecord"/>.</summary>
/// <param name="Id">The uid of the write that added it. A name can be used again, but an id cannot.</param>
internal abstract record AccessEntry(long Id);

/// <summary>R16: whether authentication is enabled.</summary>
/// <param name="IsEnabled">Whether requests must be authenticated.</param>
/// <param name="Revision">1, plus the number of changes to users and roles so far.</param>
internal sealed record AccessSwitch(bool IsEnabled, long Revision) : AccessEntry(OwnId)
{
    // No user or role has this id, because a session must be opened before one is added.
    private const long OwnId = 1;
}

/// <summary>R16: a user.</summary>
/// <param name="Id">The uid of the write that added it.</param>
/// <param name="Name">Its name.</param>
/// <param name="Hash">The hash of its password; empty if it has none.</param>
/// <param name="Login">The uid of the write that set the password.</param>
/// <param name="Roles">The names of its roles, in ordinal order.</param>
internal sealed record UserEntry(long Id, string Name, ReadOnlyMemory<byte> Hash, long Login, string[] Roles)
    : AccessEntry(Id);

/// <summary>R16: a role.</summary>
/// <param name="Id">The uid of the write that added it.</param>
/// <param name="Name">Its name.</param>
/// <param name="Permissions">Its permissions, by their first key.</param>
internal sealed record RoleEntry(long Id, string Name, Permission[] Permissions) : AccessEntry(Id);
