namespace RecoverKV.Server.Http.WebConsole;

/// <summary>The operations of the console's API. Each is served at <c>/console/api/</c> and its name in lower
/// case.</summary>
internal enum ConsoleOperation
{
    /// <summary>The status of all nodes.</summary>
    Cluster,

    /// <summary>The caller's identity.</summary>
    Session,

    /// <summary>Exchanges a password for a token.</summary>
    Login,

    /// <summary>A page of keys.</summary>
    Keys,

    /// <summary>One key.</summary>
    Get,

    /// <summary>A page of leases and locks.</summary>
    Leases,

    /// <summary>A page of users.</summary>
    Users,

    /// <summary>A page of roles.</summary>
    Roles,

    /// <summary>A stream of changes.</summary>
    Watch,

    /// <summary>Stores one key.</summary>
    Put,

    /// <summary>Deletes one key.</summary>
    Delete,

    /// <summary>The key spaces of the pool.</summary>
    Spaces,

    /// <summary>A page of the revisions that changed a key or a prefix.</summary>
    History,

    /// <summary>A page of the keys that one revision changed.</summary>
    Changes,

    /// <summary>The difference between two versions of a key.</summary>
    Compare,

    /// <summary>Previews or commits a revert.</summary>
    Revert,
}
