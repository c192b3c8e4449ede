using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Network;
using RecoverKV.Client.Spaces;

namespace RecoverKV.Server.Spaces.Planning;

/// <summary>Turns one command into changes of the catalogue, or refuses it with a <see cref="SpaceException"/>. It has
/// no clock or I/O.</summary>
internal sealed class CatalogueEditor(PoolSurvey survey, PoolCommand command)
{
    public const long MinQuota = 16 * MiB, DefaultQuota = 1024 * MiB, MaxQuota = 1024 * 1024 * MiB;

    private const long MiB = 1024 * 1024;

    private readonly Placement _placement = command switch
    {
        PoolCommand.Drain drain => new(survey, drain.Node),
        PoolCommand.Vacate vacate => new(survey, vacate.Nodes),
        _ => new(survey),
    };

    public List<SpaceMove> Moves => _placement.Moves;

    public static SpaceRecord Find(Catalogue catalogue, string name) =>
        catalogue.Spaces.GetValueOrDefault(Checked(name))
        ?? throw new SpaceException(SpaceError.NotFound, $"{SpaceName.Unknown} \"{name}\"");

    /// <summary>The names, if the pool has such nodes.</summary>
    public static string[] Known(PoolSurvey survey, string[] nodes) =>
        Array.ConvertAll(nodes, name => NodeOf(survey, name).Name);

    /// <summary>The name, if a space of the catalogue can have it.</summary>
    public static string Checked(string name) => SpaceName.Check(name) is { } problem ? throw Invalid(problem)
        : name == SpaceName.Default
            ? throw Invalid("the default space is managed with `recoverkv member` and the nodes' settings")
        : name;

    /// <summary>The changed records; none if an earlier sequencer has carried the command out.</summary>
    public List<CatalogueRecord> Edit()
    {
        if (command is PoolCommand.OnSpace
            && survey.Catalogue.ById.Values.FirstOrDefault(space => space.ChangedBy == command.Token) is { } done)
        {
            if (command is PoolCommand.Move moved) Moves.Add(new SpaceMove(moved.Space, moved.From, done.Target[^1]));
            return [];
        }

        List<CatalogueRecord> records = command switch
        {
            PoolCommand.Create create => [Create(create, SpacePhase.Founding, create.Setup.Options)],
            PoolCommand.BeginRestore { Replaces: true } replace => [Replace(replace)],
            PoolCommand.BeginRestore restore => [Create(restore, SpacePhase.Restoring, restore.Setup.Options)],
            PoolCommand.Abandon abandon => Abandon(Find(survey.Catalogue, abandon.Space), abandon.SpaceId),
            PoolCommand.Update update => [Update(OpenSpace(update), update.Options)],
            PoolCommand.Move move => Move(OpenSpace(move), NodeOf(survey, move.From).Name, move.To),
            PoolCommand.Delete delete => [Delete(NamedStore.Resolve(survey, delete), delete.Erases)],
            PoolCommand.Drain drain => Drain(NodeOf(survey, drain.Node)),
            PoolCommand.Undrain undrain =>
                [NodeOf(survey, undrain.Node).Record with { IsDrained = false, IsVacated = false }],
            PoolCommand.Vacate vacate => Vacate(vacate.Nodes, vacate.IsLasting),
            PoolCommand.Rebalance => Rebalance(),
            _ => throw Invalid("this step has no plan of its own"),
        };
        return records.ConvertAll(
            record => record is SpaceRecord space ? space with { ChangedBy = command.Token } : record);
    }

    /// <summary>Checks that no space and no orphaned one has a name.</summary>
    public static void RequireFree(PoolSurvey survey, string name, bool ignoresOrphans = false)
    {
        if (survey.Catalogue.Spaces.TryGetValue(name, out var other))
            throw new SpaceException(SpaceError.InUse, $"the key space {RequireOpen(other).Name} already exists");
        if (!ignoresOrphans && survey.Orphans.FirstOrDefault(orphan => orphan.Space.Name == name) is { } found)
            throw new SpaceException(
                SpaceError.InUse,
                $"an orphaned key space {name} has replicas on {string.Join(", ", found.Holders)}; use "
                + "`recoverkv pool adopt`, or delete it");
    }

    /// <summary>The command's new space, with the settings of one that it replaces, and no nodes yet.</summary>
    public SpaceRecord SuccessorOf(SpaceRecord old, PoolCommand.NewSpace made) => New(made, SpacePhase.Restoring) with
    {
        Quota = old.Quota,
        Replaces = old.Id,
        EtcdPort = old.EtcdPort,
        RateLimit = old.RateLimit,
        UserRateLimit = old.UserRateLimit,
    };

    private static SpaceException Invalid(string text) => new(SpaceError.Invalid, text);

    public static SpaceRecord RequireOpen(SpaceRecord space) => space.Phase == SpacePhase.Open
        ? space
        : throw new SpaceException(
            SpaceError.Unavailable,
            $"the key space {space.Name} is still being "
            + (space.Replaces == Guid.Empty ? "created; wait, or delete it" : "replaced; wait"));

    private static string Show(long bytes) => $"{Math.Max(bytes, 0) / MiB} MiB";

    private static string Fitting(long? quota) => quota is null ? ""
        : quota >= MinQuota ? $"; a quota of {quota / MiB}MiB would fit"
        : "; no quota would fit unless the nodes are overbooked further";

    private string Needs(SpaceRecord space) =>
        $"{Show(survey.CostOf(space).Memory)} of unreserved memory and {Show(survey.CostOf(space).Disk)} of disk";

    private SpaceRecord OpenSpace(PoolCommand.OnSpace named) => RequireOpen(NamedStore.Resolve(survey, named).Space);

    private static SurveyedNode NodeOf(PoolSurvey survey, string? name) => survey.Nodes.GetValueOrDefault(name ?? "")
        ?? throw Invalid($"the pool has no node \"{LogSanitizer.Clean(name ?? "", 40)}\"; see `recoverkv pool list`");

    private SpaceRecord New(PoolCommand.NewSpace made, SpacePhase phase) =>
        made.SpaceId == Guid.Empty ? throw Invalid("a new space needs an id")
        : survey.Catalogue.ById.ContainsKey(made.SpaceId)
            ? throw new SpaceException(SpaceError.NotFound, "the space was deleted while it was being created")
        : new SpaceRecord(made.SpaceId, Checked(made.Space), phase, DefaultQuota, [])
        {
            ChangedBy = command.Token,
            ExpectedBytes = made is PoolCommand.BeginRestore { FileBytes: > 0 and var bytes } ? bytes : null,
        };

    /// <summary>Checks that a live space stops when another one takes its name.</summary>
    public void RequireStoppable(SpaceRecord old)
    {
        var silent = old.Nodes.Union(old.Leaving).Where(node => !survey.Responds(node)).ToList();
        if (2 * silent.Count > old.Nodes.Length)
            throw new SpaceException(
                SpaceError.Unavailable,
                $"{string.Join(", ", silent)} cannot be reached, and may still serve {old.Name}; switch them off, and "
                + "add --force");
    }

    private SpaceRecord Replace(PoolCommand.BeginRestore replace)
    {
        var (old, options) = (OpenSpace(replace), replace.Setup.Options);
        if (!replace.IsForced) RequireStoppable(old);
        var (best, count) = (survey.BestReportOf(old), options?.Replicas ?? old.Target.Length);
        var space = WithOptions(SuccessorOf(old, replace), options) with { ReplacedFigures = best.Figures };
        _placement.Release(old);
        // What the space has reserved stays its own, however full the nodes are by now.
        var grows = space.Cost > old.Cost;
        string[] kept =
            [.. old.Target.Where(node => survey.Nodes[node].IsCandidate && (!grows || _placement.Fits(space, node)))];
        return !grows && kept.Length <= count && count <= old.Target.Length
            && _placement.Repair(space, kept, old.Target, count, best.UsedBytes) is [_, ..] nodes
                ? space with { Nodes = nodes, Warnings = Shortage(nodes, count) }
                : space with { Nodes = [.. Resize(space with { Nodes = kept }, count)] };
    }

    /// <summary>The warning about a repair with too few nodes; otherwise null.</summary>
    public static string[]? Shortage(string[] nodes, int count) => nodes.Length < count
        ? [$"the pool has no nodes for {count} replicas; add some, and use `recoverkv space set --replicas`"]
        : null;

    private SpaceRecord Create(PoolCommand.NewSpace made, SpacePhase phase, SpaceOptions? options)
    {
        RequireFree(survey, Checked(made.Space));
        var space = WithOptions(New(made, phase), options);
        // Nodes that are down count, so that an outage does not lower the default.
        var size = survey.Nodes.Values.Count(node => node.TakesReplicas && !node.Record.IsVacated);
        // The first of them becomes the sequencer.
        var chosen = Resize(space, options?.Replicas ?? Math.Clamp(size, 1, 3));
        return space with { Nodes = [.. chosen.OrderBy(survey.SequencersOn)] };
    }

    private SpaceRecord Update(SpaceRecord old, SpaceOptions? options)
    {
        var reserved = old.Cost - SpaceRecord.Overhead;
        var space = WithOptions(old, options).Using(survey.LeaderOf(old)?.Report.UsedBytes ?? reserved);
        var (before, after) = (survey.CostOf(old), survey.CostOf(space));
        foreach (var node in space.Quota > reserved ? space.Hosts : [])
        {
            if (!survey.Responds(node))
                throw new SpaceException(SpaceError.Unavailable, $"{node} is down, so its memory cannot be checked");
            if (_placement.FreeOn(node) < after.Memory - before.Memory)
                throw new SpaceException(
                    SpaceError.NoCapacity,
                    $"{node} has the memory for a quota of {Show(reserved + _placement.FreeOn(node))} at most"
                    + Fitting(LargestQuotaOf(old)));
            if (_placement.FreeDiskOn(node) < after.Disk - before.Disk)
                throw new SpaceException(
                    SpaceError.NoCapacity,
                    $"that quota needs {Show(after.Disk - before.Disk)} more of the disk of {node}, which has "
                    + $"{Show(_placement.FreeDiskOn(node))} unreserved{Fitting(LargestQuotaOf(old))}");
        }

        return options?.Replicas is { } count && count != space.Target.Length
            ? space with { Planned = [.. Resize(space, count)] }
            : space;
    }

    private long LargestQuotaOf(SpaceRecord space)
    {
        var others = new Placement(survey);
        others.Release(space);
        return Math.Max(space.Quota, space.Hosts.Where(survey.Responds).Min(others.LargestQuotaOn));
    }

    private SpaceRecord WithOptions(SpaceRecord space, SpaceOptions? options)
    {
        if (options is null) return space;
        if (options.Replicas is < 1 or > RosterEditor.MaxNodes)
            throw Invalid($"expected 1 to {RosterEditor.MaxNodes} replicas, got {options.Replicas}");
        if (options.QuotaBytes is < MinQuota or > MaxQuota)
            throw Invalid($"expected a quota from 16MiB to 1TiB, got {options.QuotaBytes} bytes");
        if (options.RateLimit < 0 || options.UserRateLimit < 0) throw Invalid("a rate limit cannot be negative");
        if (options.EtcdPort is not 0 and { } port && PortProblem(space, port) is { } problem) throw problem;
        return space with
        {
            Quota = options.QuotaBytes ?? space.Quota,
            EtcdPort = options.EtcdPort ?? space.EtcdPort,
            RateLimit = options.RateLimit ?? space.RateLimit,
            UserRateLimit = options.UserRateLimit ?? space.UserRateLimit,
        };
    }

    /// <summary>Why a space cannot have a port; null if it can. Nodes on one machine use consecutive ports, with room
    /// for further nodes. An overlap would lead the clients of one space to another.</summary>
    public SpaceException? PortProblem(SpaceRecord space, int port)
    {
        var reports = survey.Nodes.Values.Select(node => node.Report).OfType<NodeReport>().ToList();
        var width = reports.Max(report => report.PortOffset) is > 0 and var offset ? offset / 10 * 10 + 10 : 1;
        if (port < 1024 || port > 65536 - width)
            return Invalid($"expected a port from 1024 to {65536 - width}, got {port}");
        if (reports.SelectMany(report => report.Ports).Any(own => own >= port && own < port + width))
            return new SpaceException(SpaceError.InUse, $"port {port} collides with one of the nodes' own ports");
        if (survey.Catalogue.Spaces.Values.FirstOrDefault(
            s => s.Name != space.Name && Math.Abs(s.EtcdPort - port) < width) is { } other)
        {
            return new SpaceException(
                SpaceError.InUse,
                $"the key space {other.Name} has port {other.EtcdPort}"
                + (width > 1 ? $", and ports must be {width} apart because nodes share a machine" : ""));
        }

        return null;
    }

    private string Advice => _placement.AtLimit is [_, ..] nodes
        ? $"recoverkv.max-replicas is reached on {string.Join(", ", nodes)}, or the limit on open files; see "
            + "`recoverkv pool list`"
        : _placement.Short.Count > 0 ? $"the memory or disk of {string.Join(", ", _placement.Short)} is really in use"
        : "see `recoverkv pool list`";

    private List<string> Resize(SpaceRecord space, int count)
    {
        List<string> nodes = [.. space.Target];
        while (nodes.Count > count) nodes.Remove(_placement.Worst(nodes));
        while (nodes.Count < count)
        {
            nodes.Add(_placement.Choose(space, nodes) ?? throw new SpaceException(
                SpaceError.NoCapacity,
                $"{count} replicas need {count} nodes with {Needs(space)} each, but the pool "
                + $"has {nodes.Count} ({_placement.Candidates} nodes are up and take replicas)"
                + $"{Fitting(_placement.LargestQuota(count - space.Target.Length, space.Target))}; {Advice}"));
        }

        return nodes;
    }

    private List<CatalogueRecord> Move(SpaceRecord space, string from, string? wanted)
    {
        if (!space.Target.Contains(from))
            throw Invalid($"{space.Name} has no replica on {from}; its nodes are {string.Join(", ", space.Target)}");
        if (wanted is not null && NodeOf(survey, wanted) is var to)
        {
            if (space.Target.Contains(to.Name)) throw Invalid($"{space.Name} already has a replica on {to.Name}");
            if (!to.IsCandidate)
                throw new SpaceException(
                    SpaceError.Unavailable,
                    $"{to.Name} takes no replicas: {to.Problem ?? "it is drained, or is not a member or a spare"}");
            if (!_placement.Fits(space, to.Name) && !_placement.HasRoom(to.Name, _placement.RepairOf(space, from)))
                throw new SpaceException(
                    SpaceError.NoCapacity,
                    $"{to.Name} has no room for {space.Name}, which needs {Needs(space)}"
                    + $"{Fitting(_placement.LargestQuota(1, survey.Nodes.Keys.Except([to.Name])))}; {Advice}");
        }

        return _placement.TryMove(space, from, wanted) ? [.. _placement.Changed] : throw NoNodeFor(space);
    }

    private static List<CatalogueRecord> Abandon(SpaceRecord space, Guid id) =>
        space.Id != id || space.Phase == SpacePhase.Open ? [] : [space.Delete()];

    private SpaceRecord Delete(NamedStore store, bool erases) => store.Stopped is { IsRunning: true }
        ? throw new SpaceException(
            SpaceError.InUse, $"the orphaned key space {store.Space.Name} is in use; adopt it first")
        : store.Retire(survey, StoreState.Deleted, erases);

    private List<CatalogueRecord> Drain(SurveyedNode node)
    {
        foreach (var space in survey.Catalogue.Spaces.Values.OrderByDescending(space => space.Quota))
        {
            if (space.Target.Contains(node.Name) && !_placement.TryMove(RequireOpen(space), node.Name))
                throw NoNodeFor(space);
        }

        return [node.Record with { IsDrained = true }, .. _placement.Changed];
    }

    /// <summary>Plans the moves off the command's nodes, and returns the spaces that would still need them. A replica
    /// that cannot move may stay, if its space has a quorum without it.</summary>
    public List<SpaceRisk> PlanVacating(string[] names)
    {
        var nodes = Known(survey, names);
        var movable = survey.Catalogue.Spaces.Values
            .Where(space => space.Phase == SpacePhase.Open && survey.LeaderOf(space) is not null).ToList();
        foreach (var space in movable.OrderBy(space => (space.Target.Length, -space.Quota)))
        {
            foreach (var node in space.Target.Intersect(nodes)) _placement.TryMove(space, node);
        }

        return Impact.OfRemoving(survey, nodes, _placement.Changed.Concat(movable));
    }

    private List<CatalogueRecord> Vacate(string[] nodes, bool isLasting) =>
        PlanVacating(nodes) is [_, ..] risks
            ? throw new SpaceException(
                SpaceError.NoCapacity,
                $"the replicas of key spaces cannot move off {string.Join(", ", nodes)}: {Impact.Describe(risks)}. "
                + "Add a node, or use `recoverkv space set --replicas`; rescue or delete a space without a quorum")
            : [.. Vacated(isLasting ? nodes : []), .. _placement.Changed];

    // A first catalogue needs all nodes, as for the first space.
    private IEnumerable<NodeRecord> Vacated(string[] nodes) =>
        survey.Catalogue.Version > 0 || survey.Nodes.Keys.All(survey.Responds)
            ? nodes.Distinct().Select(node => survey.Nodes[node].Record with { IsVacated = true })
            : [];

    private List<CatalogueRecord> Rebalance()
    {
        _placement.Rebalance();
        return [.. _placement.Changed];
    }

    private SpaceException NoNodeFor(SpaceRecord space) => new(
        SpaceError.NoCapacity,
        $"no other node can take a replica of {space.Name}, which needs {Needs(space)}; add a node to the pool"
        + Fitting(_placement.LargestQuota(1, space.Target))
        + (_placement.AtLimit.Length + _placement.Short.Count > 0 ? $"; {Advice}" : ""));
}
