namespace RecoverKV.Client.Contracts;

/// <summary>Why a request has the status <c>Invalid</c>, if users and roles are the reason. Clients that do not know
/// this field still show the text.</summary>
internal enum AccessError
{
    /// <summary>They are not the reason.</summary>
    None = 0,

    /// <summary>Authentication is enabled, and the client is anonymous.</summary>
    Unauthenticated = 1,

    /// <summary>The password has changed, or the user has been deleted, since the login.</summary>
    LoginEnded = 2,

    /// <summary>The user lacks a permission, or a certificate or a setting names a user that does not exist.</summary>
    PermissionDenied = 3,

    /// <summary>A user of that name exists.</summary>
    UserExists = 4,

    /// <summary>There is no such user.</summary>
    UserUnknown = 5,

    /// <summary>A role of that name exists.</summary>
    RoleExists = 6,

    /// <summary>There is no such role.</summary>
    RoleUnknown = 7,

    /// <summary>The user does not have the role.</summary>
    RoleNotGranted = 8,

    /// <summary>The role has no permission on exactly that range.</summary>
    PermissionNotGranted = 9,

    /// <summary>Authentication cannot be enabled without the user root.</summary>
    RootUserMissing = 10,

    /// <summary>Authentication cannot be enabled unless the user root has the role root.</summary>
    RootRoleMissing = 11,

    /// <summary>The user root and its role must remain while authentication is enabled.</summary>
    RootRequired = 12,

    /// <summary>A user, a role, or all of them together would become too large.</summary>
    TooLarge = 13,
}

/// <summary>What a <see cref="ChangeAccess"/> does.</summary>
internal enum AccessAction
{
    /// <summary>Enables authentication.</summary>
    Enable = 0,

    /// <summary>Disables it.</summary>
    Disable = 1,

    /// <summary>Adds the user, with or without a password.</summary>
    AddUser = 2,

    /// <summary>Deletes the user.</summary>
    DeleteUser = 3,

    /// <summary>Replaces or removes the user's password.</summary>
    SetPassword = 4,

    /// <summary>Gives the user the role.</summary>
    GrantRole = 5,

    /// <summary>Takes the role from the user.</summary>
    RevokeRole = 6,

    /// <summary>Adds the role.</summary>
    AddRole = 7,

    /// <summary>Deletes the role, and takes it from all users.</summary>
    DeleteRole = 8,

    /// <summary>Gives the role the permission, in place of one on the same range.</summary>
    GrantPermission = 9,

    /// <summary>Takes the role's permission on exactly that range, whatever its type.</summary>
    RevokePermission = 10,
}

/// <summary>R16: changes the users and roles.</summary>
/// <param name="Action">What it does.</param>
internal sealed record ChangeAccess(AccessAction Action) : Command
{
    /// <summary>The user, if the action has one.</summary>
    public string User { get; init; } = "";

    /// <summary>The role, if the action has one.</summary>
    public string Role { get; init; } = "";

    /// <summary>A <see cref="PasswordHash"/>; empty for a user that can only log in with a certificate.</summary>
    public ReadOnlyMemory<byte> Hash { get; init; }

    /// <summary>The permission, if the action has one.</summary>
    public Permission? Permission { get; init; }

    /// <summary>Whether the default space enables authentication even if other key spaces have none. Only the
    /// sequencer's gateway reads it.</summary>
    public bool LeavesSpacesOpen { get; init; }
}

/// <summary>What an <see cref="AccessRequest"/> asks for.</summary>
internal enum AccessQuestion
{
    /// <summary>Only whether authentication is enabled.</summary>
    Status = 0,

    /// <summary>The names of the users after the given one.</summary>
    Users = 1,

    /// <summary>The roles of the named user.</summary>
    User = 2,

    /// <summary>The names of the roles after the given one.</summary>
    Roles = 3,

    /// <summary>The permissions of the named role.</summary>
    Role = 4,
}

/// <summary>A linearizable read of users and roles, which any node with a read lease answers.</summary>
/// <param name="Id">Chosen by the client; the reply carries it.</param>
/// <param name="Question">What is asked for.</param>
/// <param name="Name">The user or role; for a list the last name of the previous page.</param>
/// <param name="Cluster">The cluster that is meant; empty for any.</param>
internal sealed record AccessRequest(long Id, AccessQuestion Question, string Name = "", Guid Cluster = default)
    : IClientMessage;

/// <summary>The reply to an <see cref="AccessRequest"/>.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="Status">Done, NotAlive, OtherStore, or Invalid with <see cref="Error"/>.</param>
internal sealed record AccessReply(long Id, ReadStatus Status) : IReply
{
    /// <summary>Why the request was refused.</summary>
    public AccessError Error { get; init; }

    /// <summary>The same in one line.</summary>
    public string? Text { get; init; }

    /// <summary>Whether authentication is enabled.</summary>
    public bool IsEnabled { get; init; }

    /// <summary>1, plus the number of changes to users and roles so far.</summary>
    public long Revision { get; init; }

    /// <summary>A page of users or roles, or the roles of one user, in ordinal order.</summary>
    public IReadOnlyList<string> Names { get; init; } = [];

    /// <summary>Whether another page follows.</summary>
    public bool More { get; init; }

    /// <summary>Whether the user has a password.</summary>
    public bool HasPassword { get; init; }

    /// <summary>The permissions of the role, by their first key.</summary>
    public IReadOnlyList<Permission> Permissions { get; init; } = [];

    /// <summary>Where to go instead, or whose cluster it is.</summary>
    public ClusterView? View { get; init; }
}
