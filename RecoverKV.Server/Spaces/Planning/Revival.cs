using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>What a rescue, an adoption or an undo makes a new space from. It has no clock or I/O.</summary>
/// <param name="Space">The new record, without nodes.</param>
/// <param name="Source">The store whose replicas have the data.</param>
/// <param name="Displaced">The live store that gives up the name; null if the name is free.</param>
internal sealed record Revival(SpaceRecord Space, NamedStore Source, NamedStore? Displaced)
{
    /// <exception cref="SpaceException">The command is refused.</exception>
    public static Revival Begin(PoolSurvey survey, PoolCommand.Revive command)
    {
        var (source, editor) = (NamedStore.Resolve(survey, command), new CatalogueEditor(survey, command));
        var (old, name) = (source.Space, CatalogueEditor.Checked(command.NewName ?? command.Space));
        if (source.IsLive && survey.LeaderOf(CatalogueEditor.RequireOpen(old)) is not null)
            throw new SpaceException(SpaceError.Invalid, $"the key space {name} has a quorum, and needs no rescue");
        var displaced = source.IsLive ? source
            : command is PoolCommand.Undo undo ? SuccessorOf(survey, undo, old, name) : null;
        if (displaced is null) CatalogueEditor.RequireFree(survey, name, ignoresOrphans: name == old.Name);
        else if (command is PoolCommand.Undo { IsForced: false }) editor.RequireStoppable(displaced.Space);
        RequireMemory(survey, source, displaced);

        var space = editor.SuccessorOf(old, command) with { Name = name };
        space = space with
        {
            Quota = space.Quota > 0 ? space.Quota : CatalogueEditor.DefaultQuota,
            EtcdPort = editor.PortProblem(space, space.EtcdPort) is null ? space.EtcdPort : 0,
            Source = source.IsKept ? old.Id : Guid.Empty,
            Replaces = (displaced ?? source).Space.Id,
            ReplacedFigures = displaced?.Info.Figures,
        };
        var revival = new Revival(space, source, displaced);
        // An undo that cannot succeed must not stop the live space.
        if (source.IsKept) revival.Plan(survey, command);
        return revival;
    }

    /// <summary>What is added to the revision and the uid of the data. An undo continues above the stores that have had
    /// the name in between.</summary>
    public static long BumpOf(Catalogue catalogue, SpaceRecord space, StoreFigures data, long given, bool isLossy)
    {
        var since = catalogue.ById.GetValueOrDefault(space.Source) is { } kept && kept.Name == space.Name
            ? kept.Version
            : 0;
        var between = catalogue.ById.Values.Where(other => space.Source != Guid.Empty && other.Name == space.Name
            && other.Id != space.Source
            && (other.Id == space.Replaces || other is { Figures: not null } && other.Version > since)).ToList();
        var margin = given > 0 || !isLossy && between.Count == 0 ? given : RevisionBump.Margin;
        return margin
            + (between.Count == 0 ? 0 : data.Behind([space.ReplacedFigures, .. between.Select(one => one.Figures)]));
    }

    /// <summary>Why writes may be missing; null if none can be.</summary>
    /// <exception cref="SpaceException">The command, if one is given, does not accept that.</exception>
    public static string? LossOf(PoolCommand? command, PoolSurvey survey, SpaceRecord old, int intact, int members)
    {
        if (2 * intact > members) return null;
        var loss = $"only {intact} of the {members} replicas of {old.Name} are present and intact, so its last writes "
            + "may be missing";
        var advice = command switch
        {
            PoolCommand.Adopt => "add its nodes, or use `recoverkv space rescue`",
            PoolCommand.Undo { IsForced: false } when !old.Nodes.All(survey.Responds) =>
                "start its nodes, or add --force",
            _ => null,
        };
        return advice is null ? loss : throw new SpaceException(SpaceError.Unavailable, $"{loss}; {advice}");
    }

    public static SpaceException NoData(PoolCommand.Revive command) => new(
        SpaceError.Unavailable,
        $"no running node has data of {command.Space}; start one that has, or restore it from a backup");

    /// <summary><see cref="LossOf"/> as far as the survey shows it. The files may still be damaged.</summary>
    public string? Forecast(PoolSurvey survey, PoolCommand.Revive command)
    {
        var old = Source.Space;
        var present = HoldersIn(survey).Length;
        if (present == 0 && !Source.IsLive) throw NoData(command);
        // The record may not name the members of the view, so this refuses only to spare a live space the outage.
        var asked = Displaced is not null && old.Phase == SpacePhase.Open ? command : null;
        return LossOf(asked, survey, old, present, old.Nodes.Length);
    }

    /// <summary>The plan as far as the survey shows it.</summary>
    public RevivalPlan Plan(PoolSurvey survey, PoolCommand.Revive command)
    {
        var (holders, old, data) = (HoldersIn(survey), Source.Space, Source.Info.Figures);
        // A node that has lost its disk has a directory again, but one that is far too small for the data.
        var filled = Array.FindAll(
            holders, node => Source.IsLive || !(survey.DiskBytesOf(old, node) < data?.UsedBytes / 4));
        var loss = Forecast(survey, command) ?? LossOf(null, survey, old, filled.Length, old.Nodes.Length);
        return RevivalPlan.Of(survey, command, this, new(filled, holders.Length, data, loss));
    }

    private string[] HoldersIn(PoolSurvey survey) =>
    [
        .. (Source.Stopped?.Holders ?? Source.Space.Hosts.Where(node => survey.HasData(Source.Space, node)))
            .Order(StringComparer.Ordinal),
    ];

    // An undo takes the name only from what has replaced its store, and never from a space that has reused the name.
    private static NamedStore? SuccessorOf(PoolSurvey survey, PoolCommand.Undo command, SpaceRecord old, string name)
    {
        if (!survey.Catalogue.Spaces.TryGetValue(name, out var live)) return null;
        var (store, ancestor) = (NamedStore.Live(survey, CatalogueEditor.RequireOpen(live)), live);
        for (HashSet<Guid> seen = []; ancestor is not null && ancestor.Replaces != old.Id && seen.Add(ancestor.Id);)
            ancestor = survey.Catalogue.ById.GetValueOrDefault(ancestor.Replaces);
        if (ancestor?.Replaces != old.Id || live.Source == old.Id)
            throw new SpaceException(
                SpaceError.InUse, $"the name {name} now belongs to {store.Info}; give the old data another with --as");
        if (command.Displaces is { } shown && shown != store.Info.Id)
            throw new SpaceException(SpaceError.InUse, $"the name {name} has just passed to {store.Info}; try again");
        return store;
    }

    // Each holder loads its replica, and other spaces may have taken the memory since it stopped.
    private static void RequireMemory(PoolSurvey survey, NamedStore source, NamedStore? displaced)
    {
        foreach (var node in source.Stopped?.Holders ?? [])
        {
            var freed = displaced is null ? null : survey.ReportsOf(displaced.Space).GetValueOrDefault(node);
            if (source.Info.Figures?.UsedBytes - (freed?.UsedBytes ?? 0) is > 0 and var needed
                && needed > survey.Nodes[node].Report!.Free.Memory)
                throw new SpaceException(
                    SpaceError.NoCapacity,
                    $"{node} lacks the {(needed >> 20) + 1} MiB of memory for this data; move another space off it");
        }
    }
}
