using RecoverKV.Client;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>The checks and the plan of a rescue, an adoption or an undo. It has no clock or I/O.</summary>
/// <param name="Space">The new record, without nodes.</param>
/// <param name="Source">The store whose replicas have the data.</param>
/// <param name="Displaced">The live store that gives up the name; null if the name is free.</param>
internal sealed record Revival(SpaceRecord Space, NamedStore Source, NamedStore? Displaced)
{
    /// <summary>What is known of the source.</summary>
    /// <param name="Holders">The nodes with its data, the best first.</param>
    /// <param name="Members">The size of its view.</param>
    /// <param name="Data">Null if only the files can tell.</param>
    /// <param name="Loss">Why writes may be missing; null if none can be.</param>
    public sealed record Findings(string[] Holders, int Members, StoreFigures? Data, string? Loss)
    {
        /// <summary>Data that lives on whole needs no second copy.</summary>
        public bool IsErasedBy(PoolCommand.Revive command) => Loss is null && command is not PoolCommand.Rescue;
    }

    /// <exception cref="SpaceException">The command is refused.</exception>
    public static Revival Begin(PoolSurvey survey, PoolCommand.Revive command)
    {
        var source = command is PoolCommand.Undo
            ? NamedStore.Resolve(
                survey, command, one => one.IsKept, "no node keeps the data of a deleted or replaced key space")
            : NamedStore.Resolve(
                survey, command, one => one.IsLive ? command is PoolCommand.Rescue { NewName: null } : !one.IsKept,
                "no node has an orphaned key space");
        // Otherwise a repeated undo would undo itself.
        if (source.Info.State == StoreState.Undone && command is PoolCommand.Undo { Store: null })
            throw CommandChecks.Invalid(
                $"the replacement of {command.Space} has been undone; to go back to {source.Info}, name it with "
                + "--cluster");
        var (old, name) = (source.Space, CommandChecks.ValidName(command.NewName ?? command.Space));
        if (source.IsLive && survey.LeaderOf(old.RequireOpen()) is not null)
            throw new SpaceException(SpaceError.Invalid, $"the key space {name} has a quorum, and needs no rescue");
        var displaced = source.IsLive ? source
            : command is PoolCommand.Undo undo ? SuccessorOf(survey, undo, old, name) : null;
        if (displaced is null) survey.RequireFreeName(name, ignoresOrphans: name == old.Name);
        else if (command is PoolCommand.Undo { IsForced: false }) survey.RequireStoppable(displaced.Space);
        RequireMemory(survey, source, displaced);

        var space = survey.NewRecord(command, SpacePhase.Restoring).WithSettingsOf(old) with { Name = name };
        space = space with
        {
            Quota = space.Quota > 0 ? space.Quota : SpaceRecord.DefaultQuota,
            EtcdPort = survey.PortProblem(space, space.EtcdPort) is null ? space.EtcdPort : 0,
            Source = source.IsKept ? old.Id : Guid.Empty,
            Replaces = (displaced ?? source).Space.Id,
            ReplacedFigures = displaced?.Info.Figures,
            UsersOf = command.RestoresUsers ? old.Id : survey.Catalogue.HeirOf(old).Id,
            FormerClusters = source.IsLive || source.IsKept ? null : UserLineage.ClustersOf(old, []),
        };
        if (displaced?.Space.Id == space.UsersOf && space.UsersOf != old.Id)
            space = space.WithUsersOf(displaced.Space, survey);
        var revival = new Revival(space, source, displaced);
        // An undo that cannot succeed must not stop the live space.
        if (source.IsKept) revival.Plan(survey, command);
        return revival;
    }

    /// <summary>Whether another store may have had the name of a new space since its source stopped.</summary>
    public static bool HasSuccessors(Catalogue catalogue, SpaceRecord space, SpaceRecord source)
    {
        // For a rescue of the live store, and an undo, the catalogue tells which stores came earlier.
        var since = catalogue.ById.GetValueOrDefault(source.Id) is { } own && own.Name == space.Name
            ? own.Phase == SpacePhase.Open ? long.MaxValue : own.Version
            : 0;
        return catalogue.ById.Values.Any(other => other.Name == space.Name && other.Id != source.Id
            && (other.Id == space.Replaces || other.Figures is not null && other.Version > since));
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

    /// <summary>The plan as far as the survey shows it. The command plans again once it has read the files.</summary>
    public (SpaceRecord Space, DiskForecast Disk) Plan(PoolSurvey survey, PoolCommand.Revive command)
    {
        var (holders, old, data) = (HoldersIn(survey), Source.Space, Source.Info.Figures);
        // A node that has lost its disk has a directory again, but one that is far too small for the data.
        var filled = Array.FindAll(
            holders, node => Source.IsLive || !(survey.DiskBytesOf(old, node) < data?.UsedBytes / 4));
        var loss = Forecast(survey, command) ?? LossOf(null, survey, old, filled.Length, old.Nodes.Length);
        return Plan(survey, command, new Findings(filled, holders.Length, data, loss));
    }

    /// <summary>Where the replicas go, and what that does to the disks.</summary>
    /// <exception cref="SpaceException">An undo does not fit, or would evict another store.</exception>
    public (SpaceRecord Space, DiskForecast Disk) Plan(PoolSurvey survey, PoolCommand.Revive command, Findings found)
    {
        var (old, used) = (Source.Space, found.Data?.UsedBytes ?? 0);
        var count = old.Target.Length > 0 ? old.Target.Length : found.Members;
        var quota = old.Quota > 0 ? old.Quota : Math.Max(SpaceRecord.MinQuota, 2 * used);
        var space = (Space with { Quota = quota, ExpectedBytes = found.Data?.MaxFileBytes }).Using(used);
        var placement = new Placement(survey);
        if (Displaced?.Space is { } live && survey.Catalogue.IsCurrent(live)) placement.Release(live);
        var holders = found.Holders
            .Where((node, rank) => rank == 0 || survey.Nodes.GetValueOrDefault(node)?.IsCandidate == true);
        // The missing nodes of a rescue are lost, and those of an undo may be only down.
        var nodes = placement.Repair(space, holders, command is PoolCommand.Undo ? old.Target : [], count, used);
        var disk = ForecastDisk(survey, found, nodes, found.IsErasedBy(command));
        if (Source.IsKept) RequireDiskSpace(survey, found, disk);
        string?[] notes =
        [
            found.Loss, .. Placement.Shortage(nodes, count) ?? [],
            space.EtcdPort != old.EtcdPort ? $"its etcd port {old.EtcdPort} is taken, so it has none" : null,
            .. disk.Warnings,
        ];
        space = space with { Nodes = nodes, IsLossy = found.Loss is not null, Warnings = [.. notes.OfType<string>()] };
        return (space, disk);
    }

    private DiskForecast ForecastDisk(PoolSurvey survey, Findings found, string[] nodes, bool erases)
    {
        var disk = new DiskForecast(survey);
        var bytes = found.Data?.MaxFileBytes ?? found.Holders.Max(node => survey.DiskBytesOf(Source.Space, node)) ?? 0;
        foreach (var node in nodes.Union(found.Holders))
        {
            var replica = nodes.Contains(node) ? DiskForecast.ForReplica(bytes) : 0;
            var files = found.Holders.Contains(node) ? survey.DiskBytesOf(Source.Space, node) ?? 3 * bytes : 0;
            // Each holder reads a copy of its files. Nothing gives way during an undo, so there only the outcome
            // counts.
            disk.Add(node, Source.IsKept ? replica - (erases ? files : 0) : Math.Max(replica, files));
        }

        disk.Retire(Source, erases);
        if (Displaced is not null && Displaced.Space.Id != Source.Space.Id) disk.Retire(Displaced, erases: false);
        return disk;
    }

    private void RequireDiskSpace(PoolSurvey survey, Findings found, DiskForecast disk)
    {
        if (disk.Evicted.Find(store => store.Id != Source.Info.Id) is { Nodes: [var first, ..] } other)
            throw Refusal(first, disk.MissingOn(first), $"without erasing the data of {other.Name}/{other.Id}");
        foreach (var node in found.Holders)
        {
            // The best holder also writes a backup, and restores it.
            var copies = Math.Max(
                survey.DiskBytesOf(Source.Space, node) ?? 0,
                node == found.Holders[0] ? 2 * (found.Data?.UsedBytes ?? 0) : 0);
            if (copies - survey.Nodes.GetValueOrDefault(node)?.Report?.Free.Volume is > 0 and var missing)
                throw Refusal(node, missing, "from a working copy");
        }

        SpaceException Refusal(string node, long missing, string how) => new(
            SpaceError.NoCapacity,
            $"{node} lacks {ByteSize.Up(missing)} of disk space to bring {Source.Space.Name} back {how}; free that "
            + "much, move a space off it, or give up another store with `recoverkv space delete --erase`");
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
        var (store, ancestor) = (NamedStore.Live(survey, live.RequireOpen()), live);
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
                    $"{node} lacks the {ByteSize.Up(needed)} of memory for this data; move another space off it");
        }
    }
}
