namespace RecoverKV.Client;

/// <summary>The settings of a key space. Null gives a new space the default, and leaves an existing one
/// unchanged.</summary>
public sealed class SpaceOptions
{
    /// <summary>The number of replicas, 1 to 9. The default is 3, or all nodes of a smaller pool.</summary>
    public int? Replicas { get; init; }

    /// <summary>The memory that its keys and values may take, at least 16 MiB. The default is 1 GiB.</summary>
    public long? QuotaBytes { get; init; }

    /// <summary>The port on which every node serves it to etcd's clients. The default, 0, is none.</summary>
    public int? EtcdPort { get; init; }

    /// <summary>The request units per second that each node serves for it. The default, 0, is no limit.</summary>
    public int? RateLimit { get; init; }

    /// <summary>The same limit for each of its users.</summary>
    public int? UserRateLimit { get; init; }
}

/// <summary>The first user of a key space, with the role root. The space starts with authentication enabled.</summary>
/// <param name="name">The user's name.</param>
/// <param name="password">Its password, or null if it logs in with a client certificate.</param>
public sealed class SpaceAdministrator(string name, string? password = null)
{
    /// <summary>The user's name.</summary>
    public string Name { get; } = name ?? throw new ArgumentNullException(nameof(name));

    internal string? Password => password;
}
