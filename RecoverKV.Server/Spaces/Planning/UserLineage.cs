namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Finds the store that has the present users of old data. It has no state, clock or I/O.</summary>
internal static class UserLineage
{
    private const int MaxFormer = 32;

    /// <summary>The record of a space that takes over the users of the live one that it replaces.</summary>
    public static SpaceRecord WithUsersOf(this SpaceRecord space, SpaceRecord live, PoolSurvey survey) => space with
    {
        UsersOf = live.Id,
        InheritsNoUsers = survey.LeaderOf(live) is { Report.IsAuthEnabled: false },
    };

    /// <summary>The store that has the present users of a backup of this cluster; null if none is known.</summary>
    public static SpaceRecord? OwnerOf(this Catalogue catalogue, Guid cluster) => catalogue.ById.Values
        .Where(space => space.Cluster != Guid.Empty && (space.Cluster == cluster || space.Formerly.Contains(cluster)))
        .Select(catalogue.HeirOf).MaxBy(space => space.Version);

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
