using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>What a node does with its replica of a space that the catalogue
/// <see cref="Catalogue.Decides">decides</see>.</summary>
internal static class ReplicaRules
{
    public static bool RunsOn(this SpaceRecord space, string node) =>
        space.Nodes.Contains(node) || space.Leaving.Contains(node);

    /// <summary>Whether the replica must not start before its data directory has been restored.</summary>
    public static bool IsRestoredOn(this SpaceRecord space, string node) =>
        space is { Phase: SpacePhase.Restoring, Nodes: [var first, ..] } && first == node;

    /// <summary>The nodes with which a replica may form an empty cluster.</summary>
    public static string[] Founders(this SpaceRecord space) => space.Phase == SpacePhase.Founding ? space.Nodes : [];

    /// <summary>Whether the replica's files are to be deleted.</summary>
    public static async Task<bool> IsUnwantedAsync(this IPoolNode host, SpaceRecord space, CancellationToken stop)
    {
        if (space.Phase == SpacePhase.Deleted) return space.Kept is null;
        if (space.RunsOn(host.Self)) return false;
        var responses = await Task.WhenAll(
            space.Nodes.Select(node => host.CallAsync(node, new NodeCall.ListNodes(space.Id), stop)));
        return Array.Exists(responses, response => response.Nodes?.Contains(host.Self) == false);
    }
}
