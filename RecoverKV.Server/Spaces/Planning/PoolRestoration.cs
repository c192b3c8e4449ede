using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>The decisions of <c>pool restore</c>. It has no state, clock or I/O.</summary>
internal static class PoolRestoration
{
    /// <summary>The nodes of each space, the sequencer first. A replica stays on a node of the same name, and
    /// otherwise goes where the least memory is reserved.</summary>
    public static Dictionary<Guid, string[]> Place(List<SpaceRecord> spaces, string[] nodes)
    {
        var reserved = nodes.ToDictionary(
            node => node, node => spaces.Where(space => space.Target.Contains(node)).Sum(space => space.Cost));
        var sequencers = nodes.ToDictionary(node => node, _ => 0);
        Dictionary<Guid, string[]> placed = [];
        foreach (var space in spaces.OrderByDescending(space => space.Quota))
        {
            var kept = space.Target.Intersect(nodes).ToList();
            var added = nodes.Except(kept).OrderBy(node => reserved[node])
                .Take(Math.Max(space.Target.Length, 1) - kept.Count).ToList();
            foreach (var node in added) reserved[node] += space.Cost;
            placed[space.Id] = [.. kept.Concat(added).OrderBy(node => sequencers[node])];
            sequencers[placed[space.Id][0]]++;
        }

        return placed;
    }

    /// <summary>The record of a restored space. Its new id keeps it apart from replicas that have survived.</summary>
    public static SpaceRecord Successor(SpaceRecord old, Guid id, string[] nodes, StoreFigures start) =>
        new SpaceRecord(id, old.Name, SpacePhase.Open, 0, nodes) { Figures = start, Overuse = old.Overuse }
            .WithSettingsOf(old);
}
