namespace RecoverKV.Server.Etcd;

/// <summary>What a method requires while authentication is enabled. Whatever the rule, the node also checks each
/// request that the method makes as its <see cref="Caller"/>. Any other value refuses everybody.</summary>
internal enum AccessRule
{
    /// <summary>Anybody. Credentials are ignored.</summary>
    Open = 1,

    /// <summary>Any user.</summary>
    User,

    /// <summary>A user with the role root.</summary>
    Root,

    /// <summary>A user who may take backups.</summary>
    Backup,

    /// <summary>Whoever may make the requests that the method consists of.</summary>
    Requests,
}
