namespace RecoverKV.Chaos;

/// <summary>What a run does.</summary>
internal sealed record ChaosOptions
{
    /// <summary>How many nodes.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>How long faults are injected.</summary>
    public TimeSpan Time { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Client processes that use the client library.</summary>
    public int Clients { get; init; } = 4;

    /// <summary>Client processes that use etcd's API. As many watchers use it too.</summary>
    public int EtcdClients { get; init; }

    /// <summary>Logical clients of each.</summary>
    public int Workers { get; init; } = 4;

    /// <summary>Mean time between two operations of a worker.</summary>
    public TimeSpan Think { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The longest values that are put, in bytes.</summary>
    public int ValueBytes { get; init; } = 400;

    /// <summary>Processes that contend for one lock, and are killed at random.</summary>
    public int Contenders { get; init; } = 2;

    /// <summary>Whether the run is one of the command <c>locks</c>: many contenders, a light load, and nothing but
    /// kill -9.</summary>
    public bool IsOfLocks { get; private init; }

    /// <summary>A run of the command <c>locks</c>. The load shows when the store takes writes.</summary>
    public static ChaosOptions OfLocks(int contenders) => new()
    {
        IsOfLocks = true,
        Contenders = contenders,
        Clients = 1,
        Workers = 8,
        Think = TimeSpan.FromMilliseconds(50),
        Kinds = [Faults.FaultKind.KillOne, Faults.FaultKind.KillSome, Faults.FaultKind.KillAll],
    };

    /// <summary>Draws faults and operations; threads and processes still run as they like.</summary>
    public int Seed { get; init; } = 1;

    /// <summary>Network namespaces (true), loopback (false), or the former where it can be done (null).</summary>
    public bool? Namespaces { get; init; }

    /// <summary>Only these; null for all that this machine can do.</summary>
    public IReadOnlyList<Faults.FaultKind>? Kinds { get; init; }

    /// <summary>Whether connections are encrypted, and certificates exchanged under way.</summary>
    public bool Tls { get; init; }

    /// <summary>Whether authentication is enabled. That needs <see cref="Tls"/>.</summary>
    public bool Auth { get; init; }

    /// <summary>Whether the cluster has an archive, from which random revisions are restored at the end.</summary>
    public bool Archive { get; init; }

    /// <summary>Whether the journals keep only a few seconds of writes.</summary>
    public bool ShortJournal { get; init; }

    /// <summary>Whether the nodes use read leases.</summary>
    public bool Leases { get; init; }

    /// <summary>The <c>node</c> command of an earlier release. With it, the run is a
    /// <see cref="Faults.RollingUpgrade"/>, whatever its <see cref="Time"/>.</summary>
    public string[]? UpgradeFrom { get; init; }

    /// <summary>The users of etcd's clients, one for each worker of a process.</summary>
    public string[] EtcdUsers => Auth ? [.. Enumerable.Range(1, Workers).Select(n => $"user{n}")] : [];

    /// <summary>Where the data, logs and histories go; null for a temporary folder that is deleted after a good
    /// run.</summary>
    public string? Folder { get; init; }
}
