using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>One of the stores to which a name points, or has pointed.</summary>
/// <param name="Space">Its last record before any deletion.</param>
/// <param name="Info">What the operator is shown.</param>
/// <param name="Stopped">Its replicas, unless it is the live store.</param>
internal sealed record NamedStore(SpaceRecord Space, StoreInfo Info, Orphan? Stopped = null)
{
    public bool IsLive => Stopped is null;

    public bool IsKept => Info.KeptUntil is not null;

    /// <inheritdoc cref="KeptStore.HasNoAuth"/>
    public bool HasNoAuth { get; init; }

    public static NamedStore Live(PoolSurvey survey, SpaceRecord space)
    {
        var best = survey.BestReportOf(space);
        if (space.Cluster == Guid.Empty) space = space with { Cluster = best.Cluster };
        return new(space, new(space.Name, space.StoreId, StoreState.Live, space.Nodes) { Figures = best.Figures })
        {
            HasNoAuth = survey.HasNoAuth(space),
        };
    }

    /// <summary>All stores of a name that have data, the live one first.</summary>
    public static List<NamedStore> All(PoolSurvey survey, string name)
    {
        var stopped = survey.Stopped.Where(orphan => orphan.Space.Name == name).Select(orphan => orphan.Store);
        return survey.Catalogue.Spaces.TryGetValue(name, out var live)
            ? [Live(survey, live), .. stopped]
            : [.. stopped];
    }

    /// <summary>The one store that a command means, by default the live one. It never guesses.</summary>
    /// <exception cref="SpaceException">There is none, there are several, or the store is being replaced.</exception>
    public static NamedStore Resolve(
        PoolSurvey survey, PoolCommand.OnSpace command, Predicate<NamedStore>? isEligible = null,
        string missing = SpaceName.Unknown)
    {
        var name = CommandChecks.ValidName(command.Space);
        var all = All(survey, name);
        if (all is [{ IsLive: true, Space: var live }, ..] && live.Replaces != Guid.Empty
            && survey.Catalogue.IsCertain(live))
            live.RequireOpen();
        var found = all.FindAll(store => (isEligible?.Invoke(store) ?? store.IsLive)
            && $"{store.Info.Id}".StartsWith(command.Store ?? "", StringComparison.OrdinalIgnoreCase));
        return found switch
        {
            [] => throw new SpaceException(
                SpaceError.NotFound,
                $"{missing} \"{name}\"" + (command.Store is null ? "" : " with that cluster id")
                + (all.Count > 0 ? $"; that name has {List(all)}" : "")),
            [{ Stopped.IsBeingReplaced: true }] =>
                throw new SpaceException(SpaceError.InUse, $"the data of {name} is being taken over; wait"),
            [var only] => only,
            _ => throw new SpaceException(
                SpaceError.Invalid, $"{name} can mean {found.Count} stores; choose one with --cluster: {List(found)}"),
        };
    }

    public static string List(List<NamedStore> stores) => string.Join(", ", stores.Take(6).Select(store => store.Info))
        + (stores.Count > 6 ? $", and {stores.Count - 6} more in `recoverkv space list --deleted`" : "");

    /// <summary>The record that takes it out of service, and keeps or erases its data.</summary>
    public SpaceRecord Retire(PoolSurvey survey, StoreState state, bool erases)
    {
        var known = survey.Catalogue.ById.GetValueOrDefault(Space.Id);
        // No client has used a space that has never opened.
        var isUnused = IsLive && Space.Phase != SpacePhase.Open && survey.Catalogue.IsCertain(Space);
        return Space.Delete() with
        {
            // An orphan's archive belongs to its former pool.
            Cluster = IsLive && !isUnused ? Space.Cluster : known?.Cluster ?? Guid.Empty,
            Figures = isUnused ? null : Info.Figures ?? Space.Figures,
            Kept = erases || isUnused || survey.KeptUntil is not { } until
                ? null
                : new KeptStore(Space with { Warnings = null }, state, survey.Now, until)
                {
                    Figures = Info.Figures,
                    HasNoAuth = HasNoAuth,
                },
        };
    }
}
