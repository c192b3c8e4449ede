namespace RecoverKV.Client;

/// <summary>A user of a cluster.</summary>
/// <param name="Name">The name of the user.</param>
/// <param name="Roles">The names of its roles, in ordinal order.</param>
/// <param name="HasPassword">False if the user can log in only with a client certificate.</param>
public sealed record UserInfo(string Name, IReadOnlyList<string> Roles, bool HasPassword);

/// <summary>A role of a cluster.</summary>
/// <param name="Name">The name of the role.</param>
/// <param name="Permissions">Its permissions, ordered by their first key.</param>
public sealed record RoleInfo(string Name, IReadOnlyList<Permission> Permissions);
