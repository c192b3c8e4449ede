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
        var states = All.GroupBy(space => space.State).OrderBy(group => group.Key).Select(Describe);
        return (Shown is null ? "" : $"key space: {Shown}\n") + table
            + (All.Count == 0 ? "" : $"\nkey spaces: {string.Join(", ", states)}\n");
    }

    public static string Name(SpaceState state) => state.ToString().ToLowerInvariant();

    private static string Describe(IGrouping<SpaceState, SpaceInfo> spaces)
    {
        var count = spaces.Count();
        var names = string.Join(", ", spaces.Take(MaxNames).Select(s => s.Name)) + (count > MaxNames ? ", ..." : "");
        return $"{count} {Name(spaces.Key)}" + (spaces.Key == SpaceState.Ready ? "" : $" ({names})");
    }
}
