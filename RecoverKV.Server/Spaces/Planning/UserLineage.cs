using RecoverKV.Client;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Finds the store that has the present users of old data. It has no state, clock or I/O.</summary>
internal static class UserLineage
{
    private const int MaxFormer = 32;

    /// <summary>The record of a space that takes over the users of the live one that it replaces.</summary>
    public static SpaceRecord WithUsersOf(this SpaceRecord space, SpaceRecord live, PoolSurvey survey) => space with
    {
        UsersOf = live.Id,
        InheritsNoUsers = survey.HasNoAuth(live),
    };

    /// <summary>Whether a live space is known to have authentication disabled.</summary>
    public static bool HasNoAuth(this PoolSurvey survey, SpaceRecord live) =>
        survey.LeaderOf(live) is { Report.IsAuthEnabled: false };

    /// <summary>The store that has the present users of a backup of this cluster; null if none is known.</summary>
    /// <param name="catalogue">The pool's catalogue.</param>
    /// <param name="cluster">The cluster id in the backup.</param>
    /// <param name="root">That of the pool's default space.</param>
    public static SpaceRecord? OwnerOf(this Catalogue catalogue, Guid cluster, Guid root)
    {
        if (cluster == Guid.Empty) return null;
        if (cluster == root)
            return new(Guid.Empty, SpaceName.Default, SpacePhase.Open, 0, [.. catalogue.Members.Select(n => n.Name)]);
        return catalogue.ById.Values.Where(space => space.Cluster == cluster || space.Formerly.Contains(cluster))
            .Where(space => space.Cluster != Guid.Empty).Select(catalogue.HeirOf).MaxBy(space => space.Version);
    }

    /// <summary>Whether the replicas of such a store are meant to run.</summary>
    public static bool Runs(this Catalogue catalogue, SpaceRecord store) =>
        store.Name == SpaceName.Default || catalogue.IsCurrent(store);

    /// <summary>The cluster ids of a store and of those whose users it continues, for its record in another
    /// pool.</summary>
    public static Guid[] ClustersOf(SpaceRecord space, IReadOnlyCollection<SpaceRecord> records)
    {
        List<SpaceRecord> line = [space];
        while (records.FirstOrDefault(other => other.Id == line[^1].UsersOf) is { } earlier && !line.Contains(earlier))
            line.Add(earlier);
        return [.. line.SelectMany(one => one.Formerly.Prepend(one.Cluster)).Except([Guid.Empty]).Take(MaxFormer)];
    }

    /// <summary>The last store of the same name that has taken over the users of this one, directly or not; the store
    /// itself if there is none.</summary>
    public static SpaceRecord HeirOf(this Catalogue catalogue, SpaceRecord space)
    {
        // A record without a cluster id has never opened.
        var heirs = catalogue.ById.Values.Where(other => other.Name == space.Name && other.Cluster != Guid.Empty)
            .ToLookup(other => other.UsersOf);
        for (HashSet<Guid> seen = []; seen.Add(space.Id) && heirs[space.Id].MaxBy(one => one.Version) is { } heir;)
            space = heir;
        return space;
    }
}
