using RecoverKV.Client;

namespace RecoverKV.Server.Monitoring;

/// <summary>What <c>status</c> says about key spaces.</summary>
/// <param name="Shown">The space whose nodes it shows; null if none was named.</param>
/// <param name="All">The spaces of the pool; empty if they are not known.</param>
internal sealed record SpaceSummary(string? Shown, IReadOnlyList<SpaceInfo> All)
{
    private const int MaxNames = 5;

    /// <summary>Adds the summary to the table of nodes.</summary>
    public string AddTo(string table)
    {
        var states = All.GroupBy(space => space.State).OrderBy(group => group.Key)
            .SelectMany(group => group.GroupBy(Condition))
            .Concat(All.Where(space => space.IsArchiveBehind).GroupBy(_ => "behind with the archive")).Select(Describe);
        return (Shown is null ? "" : $"key space: {Shown}\n") + table
            + (All.Count == 0 ? "" : $"\nkey spaces: {string.Join(", ", states)}\n");
    }

    public static string Name(SpaceState state) => state.ToString().ToLowerInvariant();

    /// <summary>The display name of the state.</summary>
    public static string Condition(SpaceInfo space) => space.IsOrphaned ? "orphaned"
        : space is { State: SpaceState.Moving, MissingReplicas: > 0 } ? "moving+degraded"
        : Name(space.State);

    private static string Describe(IGrouping<string, SpaceInfo> spaces)
    {
        var count = spaces.Count();
        var names = string.Join(", ", spaces.Take(MaxNames).Select(s => s.Name)) + (count > MaxNames ? ", ..." : "");
        return $"{count} {spaces.Key}" + (spaces.Key == Name(SpaceState.Ready) ? "" : $" ({names})");
    }
}
