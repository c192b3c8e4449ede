using RecoverKV.Client;

namespace RecoverKV.Server.Monitoring;

/// <summary>What <c>status</c> says about key spaces.</summary>
/// <param name="Shown">The space whose nodes it shows; null if none was named.</param>
/// <param name="List">The pool's list; null if it is not known.</param>
internal sealed record SpaceSummary(string? Shown, PoolResult? List = null)
{
    private const int MaxNames = 5;

    public IReadOnlyList<SpaceInfo> All => List?.Spaces ?? [];

    /// <summary>Adds the summary to the table of nodes.</summary>
    public string AddTo(string table)
    {
        var states = All.GroupBy(space => space.State).OrderBy(group => group.Key)
            .SelectMany(group => group.GroupBy(Condition))
            .Concat(All.Where(space => space.IsArchiveBehind).GroupBy(_ => "behind with the archive")).Select(Describe);
        return (Shown is null ? "" : $"key space: {Shown}\n") + table
            + (All.Count == 0 ? "" : $"\nkey spaces: {string.Join(", ", states)}\n") + Histories();
    }

    // The shortest come first.
    private string Histories()
    {
        var known = All.Where(space => space.OldestRevision is not null)
            .OrderByDescending(space => (space.OldestRevision > 1, space.OldestTime)).ToList();
        return string.Concat(known.Take(MaxNames).Select(space =>
                $"history of {space.Name}: {StatusText.Reach(space.OldestRevision!.Value, space.OldestTime)}\n"))
            + (known.Count > MaxNames ? "the others reach further back; `space show` has each\n" : "");
    }

    public static string Name(SpaceState state) => state.ToString().ToLowerInvariant();

    /// <summary>The display name of the state.</summary>
    public static string Condition(SpaceInfo space) => space.IsOrphaned ? "orphaned"
        : space is { State: SpaceState.Ready, IsFull: true } ? "full"
        : Name(space.State) + (space is { State: SpaceState.Moving, MissingReplicas: > 0 } ? "+degraded" : "")
            + (space.IsFull ? "+full" : "");

    private static string Describe(IGrouping<string, SpaceInfo> spaces)
    {
        var count = spaces.Count();
        var names = string.Join(", ", spaces.Take(MaxNames).Select(s => s.Name)) + (count > MaxNames ? ", ..." : "");
        return $"{count} {spaces.Key}" + (spaces.Key == Name(SpaceState.Ready) ? "" : $" ({names})");
    }
}
