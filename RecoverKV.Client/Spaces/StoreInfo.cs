namespace RecoverKV.Client.Spaces;

/// <summary>What a store is to its name. The numbers are part of the wire format and of the catalogue.</summary>
internal enum StoreState
{
    Live = 0,
    Orphaned = 1,
    Deleted = 2,

    /// <summary>A restore or a rescue has taken its place.</summary>
    Replaced = 3,

    /// <summary>An undo has brought its predecessor back.</summary>
    Undone = 4,
}

/// <summary>How far a store has got. Fencing tokens are uids.</summary>
internal sealed record StoreFigures(long Uid, long Revision, long Keys = 0, long UsedBytes = 0)
{
    /// <summary>The estimated maximum size of its checkpoint at the last check of the disk; 0 if unknown.</summary>
    public long FileBytes { get; init; }

    /// <summary>The same, or else a guess: pages may be half empty.</summary>
    internal long MaxFileBytes => FileBytes > 0 ? Math.Max(FileBytes, UsedBytes) : 2 * UsedBytes;

    /// <summary>What it must add to its uid and its revision so that it repeats none of the others'.</summary>
    public long Behind(IEnumerable<StoreFigures?> others) => others.OfType<StoreFigures>()
        .Select(other => Math.Max(other.Uid - Uid, other.Revision - Revision)).Append(0).Max();
}

/// <summary>One of the stores to which the name of a key space points, or has pointed.</summary>
/// <param name="Name">That name.</param>
/// <param name="Id">Its cluster id; if that is unknown, the id in the name of its directories.</param>
/// <param name="State">What it is to the name.</param>
/// <param name="Nodes">The nodes with its replicas.</param>
internal sealed record StoreInfo(string Name, Guid Id, StoreState State, string[] Nodes)
{
    /// <summary>Null if they are unknown.</summary>
    public StoreFigures? Figures { get; init; }

    /// <summary>When it was deleted or replaced.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>When its data goes, if it is deleted or replaced.</summary>
    public DateTimeOffset? KeptUntil { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{Id} ({State.ToString().ToLowerInvariant()}"
        + (Since is { } since ? $" {since.UtcDateTime:s}Z" : "")
        + (Figures is { Keys: var keys } ? $", {keys} {(keys == 1 ? "key" : "keys")}" : "")
        + (Nodes.Length > 0 ? $", on {string.Join(", ", Nodes)})" : ")");
}

/// <summary>What a command would do to data.</summary>
/// <param name="Removed">The store that it takes out of service, or erases.</param>
/// <param name="Source">The store of the pool from which it takes the data.</param>
/// <param name="KeptUntil">When the data of the removed store would go; null for at once.</param>
internal sealed record StorePlan(StoreInfo? Removed, StoreInfo? Source, DateTimeOffset? KeptUntil)
{
    /// <summary>The kept stores that may give way, each with the nodes concerned.</summary>
    public IReadOnlyList<StoreInfo>? Evicted { get; init; }
}
