using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>R16: old data would let in the users of its time. A space that is made from it therefore takes the users
/// and roles of the space that it replaces, or else those that the data's own store has now. Only a store with
/// authentication enabled counts.</summary>
/// <param name="Users">Null if the space keeps those of its data.</param>
/// <param name="Predecessor">The latest store of its own name that the data belongs to; empty if there is none.</param>
/// <param name="Warning">Says that the present users are unknown; null if they are not.</param>
internal sealed record PresentUsers(AccessState? Users = null, Guid Predecessor = default, string? Warning = null)
{
    /// <param name="host">The space's first node.</param>
    /// <param name="space">The new space.</param>
    /// <param name="call">What it is made from.</param>
    /// <param name="origin">The cluster id in its backup; empty if there is none.</param>
    /// <param name="stop">Ends the wait.</param>
    /// <exception cref="SpaceException">Replicas have the users, but none can be read.</exception>
    public static async Task<PresentUsers> FindAsync(
        IPoolNode host, SpaceRecord space, NodeCall.Prepare call, Guid origin, CancellationToken stop)
    {
        if (call.RestoresUsers || space.UsersOf == call.Source?.Space.Id) return new();
        var (catalogue, root) = host.Catalogue.Own;
        var owner = catalogue.OwnerOf(origin, root);
        var result = new PresentUsers(Predecessor: owner?.Name == space.Name ? owner.Id : default);
        foreach (var record in new[] { catalogue.ById.GetValueOrDefault(space.UsersOf), owner }.Distinct())
        {
            // Reading a stopped replica takes time, memory and disk space.
            if (record is null or { Kept.HasNoAuth: true } || record.Id == space.UsersOf && space.InheritsNoUsers)
                continue;
            var users = await ReadAsync(host, record.Kept?.Space ?? record, stop);
            if (users is { IsEnabled: true }) return result with { Users = users };
            if (users is null && record is not { Phase: SpacePhase.Deleted, Kept: null })
                result = result with
                {
                    Warning = $"no replica of {record.Name} can tell its present users, so any later changes "
                        + "to them are lost; check `user list` and `auth status`",
                };
        }

        return result;
    }

    // A replica that has fallen behind has a lower revision of them.
    private static async Task<AccessState?> ReadAsync(IPoolNode host, SpaceRecord store, CancellationToken stop)
    {
        var responses = await Task.WhenAll(store.Hosts.Select(node =>
            host.CallAsync(host.Catalogue.Find(node), new NodeCall.ReadUsers(store), NodeCalls.LongWork, stop)));
        var latest = responses.Select(response => response.Users).OfType<AccessRecord[]>()
            .Select(records => records.Aggregate(AccessState.Empty, (state, record) => state.With(record)))
            .MaxBy(state => state.Revision);
        var unread = Array.Find(responses, one => one.HasReplica || one.Error == SpaceError.NeedsUpgrade);
        return latest is null && unread is not null
            ? throw new SpaceException(
                SpaceError.Unavailable,
                $"the present users of {store.Name} cannot be read ({unread.Failure}); to take the earlier ones, add "
                + "--restore-users")
            : latest;
    }
}
