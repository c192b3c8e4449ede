namespace RecoverKV.Actors.Requests;

/// <summary>R16: what a request needs while authentication is enabled.</summary>
internal enum Requirement
{
    /// <summary>There is no rule for it, so nobody may send it.</summary>
    Unknown,

    /// <summary>Nothing. It shows and changes no data.</summary>
    Nothing,

    /// <summary>Any user.</summary>
    User,

    /// <summary>A user with permissions on the keys, leases, user or role that it names. The state machine checks
    /// them.</summary>
    Permissions,

    /// <summary>A user with the role root.</summary>
    Root,

    /// <summary>A user with the role root or <c>recoverkv:backup</c>.</summary>
    Backup,
}
