using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>R16: old data would let in the users of its time. A space that is made from it therefore takes the users
/// and roles that its store has now, if that has authentication enabled.</summary>
internal static class PresentUsers
{
    /// <summary>The users for a new space; null if it keeps those of its data.</summary>
    /// <param name="host">The space's first node.</param>
    /// <param name="space">The new space.</param>
    /// <param name="call">What it is made from.</param>
    /// <param name="origin">The cluster id in its backup; empty if there is none.</param>
    /// <param name="stop">Ends the wait.</param>
    /// <exception cref="SpaceException">Replicas have the users, but none can be read.</exception>
    public static async Task<AccessState?> ForAsync(
        IPoolNode host, SpaceRecord space, NodeCall.Prepare call, Guid origin, CancellationToken stop)
    {
        var catalogue = host.Catalogue.Current;
        if (call.RestoresUsers || space.InheritsNoUsers || space.UsersOf == call.Source?.Space.Id) return null;
        var owner = catalogue.ById.GetValueOrDefault(space.UsersOf)
            ?? catalogue.ById.Values.Where(other => origin != Guid.Empty && other.Cluster == origin)
                .Select(catalogue.HeirOf).FirstOrDefault();
        if ((owner?.Kept?.Space ?? owner) is not { } store) return null;

        var responses = await Task.WhenAll(store.Hosts.Select(node =>
            host.CallAsync(host.Catalogue.Find(node), new NodeCall.ReadUsers(store), NodeCalls.LongWork, stop)));
        var latest = responses.Select(response => response.Users).OfType<AccessRecord[]>()
            .Select(records => records.Aggregate(AccessState.Empty, (state, record) => state.With(record)))
            .MaxBy(state => state.Revision);
        if (latest is null && Array.Find(responses, response => response.HasReplica || IsOutdated(response)) is { } one)
            throw new SpaceException(
                SpaceError.Unavailable,
                $"the present users of {store.Name} cannot be read ({one.Failure}); to take the earlier ones, add "
                + "--restore-users");
        return latest is { IsEnabled: true } ? latest : null;

        static bool IsOutdated(NodeResponse response) => response.Error == SpaceError.NeedsUpgrade;
    }
}
