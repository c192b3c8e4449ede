using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Handles <c>space create</c> and the steps of <c>space restore</c>, each of which can be repeated.</summary>
internal sealed class SpaceCreation(IPoolNode host, PoolController controller) : CommandHandler(host, controller)
{
    private static readonly TimeSpan UploadTime = NodeCalls.RecordTime + TimeSpan.FromSeconds(30);

    public Task<PoolResult> RunAsync(PoolCommand.OnSpace command, Principal principal) => command switch
    {
        PoolCommand.Abandon => ApplyAsync(command, Plan),
        PoolCommand.NewSpace { IsDryRun: true } made => DryRunAsync(made with { SpaceId = Host.NewId() }, Plan),
        { IsDryRun: true } => DryRunAsync(command, Plan),
        PoolCommand.Create create => StepAsync(create, create.Setup, () => CreateAsync(create, principal)),
        PoolCommand.BeginRestore begin => StepAsync(begin, begin.Setup, () => ReserveAsync(begin)),
        PoolCommand.Upload upload => Controller.Creations.RunAsync(upload.SpaceId, () => UploadAsync(upload)),
        PoolCommand.FinishRestore(var begun) => StepAsync(begun, begun.Setup, () => FinishAsync(begun, principal)),
        _ => throw new ArgumentOutOfRangeException(nameof(command)),
    };

    public static CommandPlan Plan(PoolSurvey survey, PoolCommand.OnSpace command) =>
        Plan(survey, command, mayBeArchived: false);

    private static CommandPlan Plan(PoolSurvey survey, PoolCommand.OnSpace command, bool mayBeArchived) =>
        CommandPlan.Of(survey, command, plan => command switch
        {
            PoolCommand.Create create when mayBeArchived || MayBeUsed(survey, create.Space) =>
                [Create(survey, create, SpacePhase.Restoring, create.Setup.Options, plan) with { StartsEmpty = true }],
            PoolCommand.Create create => [Create(survey, create, SpacePhase.Founding, create.Setup.Options, plan)],
            PoolCommand.BeginRestore { Replaces: true } replace => [Replace(survey, replace, plan)],
            PoolCommand.BeginRestore begin => [Create(survey, begin, SpacePhase.Restoring, begin.Setup.Options, plan)],
            PoolCommand.Abandon abandon => survey.Catalogue.RequireSpace(abandon.Space) is var space
                && space.Id == abandon.SpaceId && space.Phase != SpacePhase.Open ? [space.Delete()] : [],
            _ => throw CommandChecks.Invalid("this step has no plan of its own"),
        });

    // A restored pool does not know the names of its lost time. Its own uid shows that it was restored.
    private static bool MayBeUsed(PoolSurvey survey, string name) =>
        survey.Nodes.Values.Any(node => node.Report?.Default?.Uid >= RevisionBump.Margin)
        || survey.Catalogue.ById.Values.Any(
            other => other.Name == name && (other.Cluster != Guid.Empty || other.Kept is not null));

    private static SpaceRecord Create(
        PoolSurvey survey, PoolCommand.NewSpace command, SpacePhase phase, SpaceOptions? options, CommandPlan plan)
    {
        survey.RequireFreeName(CommandChecks.ValidName(command.Space));
        var space = survey.WithOptions(survey.NewRecord(command, phase), options);
        // Nodes that are down count, so that an outage does not lower the default.
        var size = survey.Nodes.Values.Count(node => node.TakesReplicas && !node.Record.IsVacated);
        var chosen = plan.Placement.Resize(space, options?.Replicas ?? Math.Clamp(size, 1, 3));
        // The first node becomes the sequencer.
        return space with { Nodes = [.. chosen.OrderBy(survey.SequencersOn)] };
    }

    private static SpaceRecord Replace(PoolSurvey survey, PoolCommand.BeginRestore command, CommandPlan plan)
    {
        var (store, options, placement) = (NamedStore.Resolve(survey, command), command.Setup.Options, plan.Placement);
        var old = store.Space.RequireOpen();
        if (!command.IsForced) survey.RequireStoppable(old);
        var (best, count) = (survey.BestReportOf(old), options?.Replicas ?? old.Target.Length);
        var space = survey.NewRecord(command, SpacePhase.Restoring).WithSettingsOf(old);
        space = survey.WithOptions(space, options) with { Replaces = old.Id, ReplacedFigures = best.Figures };
        if (!command.RestoresUsers) space = space.WithUsersOf(old, survey);
        placement.Release(old);
        plan.Disk.Retire(store, command.Erases);
        plan.Removed = (store, command.Erases ? null : survey.KeptUntil);
        // What the space has reserved stays its own, however full the nodes are by now.
        var grows = space.Cost > old.Cost;
        string[] kept =
            [.. old.Target.Where(node => survey.Nodes[node].IsCandidate && (!grows || placement.Fits(space, node)))];
        return !grows && kept.Length <= count && count <= old.Target.Length
            && placement.Repair(space, kept, old.Target, count, best.UsedBytes) is [_, ..] nodes
                ? space with { Nodes = nodes, Warnings = Placement.Shortage(nodes, count) }
                : space with { Nodes = placement.Resize(space with { Nodes = kept }, count) };
    }

    private Task<PoolResult> StepAsync(
        PoolCommand.NewSpace command, PoolCommand.Choices setup, Func<Task<PoolResult>> step) =>
        Controller.Creations.RunAsync(command.SpaceId, async () =>
        {
            if (setup.Administrator is { } name && !Principal.IsName(name)
                || setup.PasswordHash is { } hash && !PasswordHash.IsValid(hash))
                throw new SpaceException(SpaceError.Invalid, "the administrator's name or password is invalid");
            if (setup is { Administrator: not null, PasswordHash: null } && !Host.Settings.Tls.On)
                throw new SpaceException(SpaceError.Invalid, "without TLS, the administrator needs a password");
            if (Host.Catalogue.Current.Spaces.GetValueOrDefault(command.Space)?.IsBeingFounded == true)
                await Controller.EditAsync(survey => Controller.Creations.DeleteAbandoned(survey, command.Space));
            return await step();
        });

    private async Task<PoolResult> CreateAsync(PoolCommand.Create command, Principal principal)
    {
        var archived = await ListArchiveAsync(CommandChecks.ValidName(command.Space));
        await ReserveAsync(command, mayBeArchived: archived is not { Count: 0 });
        var (space, prepare) = (NewSpace(command.SpaceId), PrepareOf(command.SpaceId, command.Setup, principal));
        if (!space.StartsEmpty) return await OpenAsync(prepare, (_, _) => []);

        // Nodes can form an empty cluster only at revision 1.
        (await CallAsync(space.Nodes[0], new NodeCall.UploadEmpty(space.Id), UploadTime)).OrThrow();
        var bump = new RevisionBump().Above(new(0, 1), [ReachedBy(space, archived)], Host.Time.GetUtcNow());
        return await OpenAsync(prepare with { Bump = bump }, (_, _) => []);
    }

    private async Task<PoolResult> ReserveAsync(PoolCommand.NewSpace command, bool mayBeArchived = false)
    {
        await CheckUpgradedAsync();
        await Controller.EditAsync(
            survey => Plan(survey, command, mayBeArchived) is ([SpaceRecord space], _, { Warnings: var risks })
                ? [risks is [] ? space : space with { Warnings = [.. space.Warnings ?? [], .. risks] }]
                : [],
            only: command is PoolCommand.Create ? command.SpaceId : null);
        return new PoolResult();
    }

    private async Task<PoolResult> UploadAsync(PoolCommand.Upload command)
    {
        var upload = new NodeCall.Upload(command.SpaceId, command.Offset, command.Data);
        (await CallAsync(NewSpace(command.SpaceId).Nodes[0], upload, UploadTime)).OrThrow();
        return new PoolResult();
    }

    private async Task<PoolResult> FinishAsync(PoolCommand.BeginRestore begun, Principal principal)
    {
        var archived = begun.Bump is null ? await ListArchiveAsync(begun.Space) : null;
        var prepare = PrepareOf(begun.SpaceId, begun.Setup, principal) with
        {
            Memory = MemoryFor(await SurveyAsync(), NewSpace(begun.SpaceId)),
            Bump = begun.Bump ?? RevisionBump.Margin,
            Reached = begun.Bump is null ? ReachedBy(NewSpace(begun.SpaceId), archived) : null,
            EndsLeases = !begun.KeepsLeases,
            RestoresUsers = begun.RestoresUsers,
        };
        return await OpenAsync(prepare, (survey, space) =>
            space.Replaces == Guid.Empty ? [] : [Displace(survey, space, StoreState.Replaced, begun.Erases)]);
    }

    public NodeCall.Prepare PrepareOf(Guid space, PoolCommand.Choices setup, Principal principal) => new(
        space, 0, setup.Administrator, setup.PasswordHash, Host.Root.IsAuthEnabled,
        principal is { Kind: PrincipalKind.User, Login: 0 } ? principal.Name : null);

    /// <summary>The highest uid and revision that the pool or the archive knows under a new space's name.</summary>
    public StoreFigures ReachedBy(SpaceRecord space, Dictionary<Guid, StoreFigures>? archived)
    {
        var recorded = Host.Catalogue.Current.ById.Values.Where(other => other.Name == space.Name)
            .Select(other => other.Figures).Append(space.ReplacedFigures).OfType<StoreFigures>();
        List<StoreFigures> all = [new(0, 0), .. recorded, .. (archived ?? []).Values];
        return new StoreFigures(all.Max(one => one.Uid), all.Max(one => one.Revision));
    }

    public SpaceRecord NewSpace(Guid id) =>
        Host.Catalogue.Current.ById.GetValueOrDefault(id) is { Phase: not SpacePhase.Deleted } space
            ? space
            : throw new SpaceException(SpaceError.NotFound, "the space was deleted while it was being created");

    /// <summary>The last record of the live space whose name a new one has taken.</summary>
    public static SpaceRecord Displace(PoolSurvey survey, SpaceRecord space, StoreState state, bool erases)
    {
        var old = NamedStore.Live(survey, survey.Catalogue.ById[space.Replaces]);
        old = old with { Info = old.Info with { Figures = space.ReplacedFigures }, HasNoAuth = space.InheritsNoUsers };
        return old.Retire(survey, state, erases);
    }

    /// <summary>The result of the command that has opened a space.</summary>
    public static PoolResult ResultOf(PoolSurvey survey, SpaceRecord space) => new()
    {
        Spaces = [survey.Describe(space)],
        Warnings = space.Warnings,
        Kept = survey.DescribeKept(id => id == space.Replaces && id != space.Source),
    };

    /// <summary>Opens a space once its replicas serve, and only then retires the stores that it replaces.</summary>
    public async Task<PoolResult> OpenAsync(
        NodeCall.Prepare prepare, Func<PoolSurvey, SpaceRecord, IEnumerable<SpaceRecord>> retire)
    {
        var space = NewSpace(prepare.Space);
        var response = await CallAsync(space.Nodes[0], prepare, NodeCalls.RecordTime + NodeCalls.LongWork);
        // No client has used it, so a space that has failed to form can be deleted.
        var after = await Controller.EditAsync(survey => NewSpace(prepare.Space) switch
        {
            { Phase: SpacePhase.Open } => [],
            var current when response.Failure is null => [Open(survey, current), .. retire(survey, current)],
            var current => [current.Delete()],
        }, only: space.Phase == SpacePhase.Founding ? space.Id : null);
        space = after.Catalogue.ById[space.Id];
        if (space.Phase != SpacePhase.Open) response.OrThrow();
        return ResultOf(after, space);

        SpaceRecord Open(PoolSurvey survey, SpaceRecord opened)
        {
            var first = response.Replica is { Epoch: > 0 } told ? told : survey.BestReportOf(opened);
            var warnings = response.Warning is { } text ? [.. opened.Warnings ?? [], text] : opened.Warnings;
            foreach (var warning in warnings ?? []) Controller.Warn(opened.Name, warning);
            return opened with
            {
                Phase = SpacePhase.Open,
                Cluster = first.Cluster,
                Figures = first.Figures,
                ReplacedFigures = null,
                ExpectedBytes = null,
                InheritsNoUsers = false,
                StartsEmpty = false,
                UsersOf = opened.UsersOf == Guid.Empty ? response.Predecessor : opened.UsersOf,
                Warnings = warnings,
            };
        }
    }

    // A replacement may always take what the old space has used, which may not have stopped yet.
    private static long? MemoryFor(PoolSurvey survey, SpaceRecord space) =>
        space.Nodes.Min(node => survey.Nodes[node].Report?.Free?.Memory + survey.Nodes[node].Report?.Replicas
            .Where(replica => replica.Space == space.Replaces).Sum(replica => replica.UsedBytes)) is { } free
        && free < space.Quota
            ? Math.Max(free, space.ReplacedFigures?.UsedBytes ?? 0)
            : null;
}
