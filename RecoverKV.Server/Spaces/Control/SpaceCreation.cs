using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>The steps that create a space, empty or from a backup. Each can be repeated. Thread-safe.</summary>
internal sealed class SpaceCreation(IPoolNode host, PoolController controller)
{
    // The first call to a node opens a connection and loads code, which a busy machine may not finish in one survey.
    private static readonly TimeSpan FirstResponseWithin = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan ListingTime = TimeSpan.FromSeconds(5);

    /// <summary>Before the first catalogue: a node that does not respond may run an older release, which could become
    /// the sequencer.</summary>
    public async Task CheckUpgradedAsync()
    {
        for (var start = host.Time.GetTimestamp(); host.Catalogue.Current.Version == 0;)
        {
            var survey = await controller.EditAsync(_ => []);
            if (survey.Catalogue.Version > 0
                || survey.Nodes.Values.FirstOrDefault(n => n.Report is null) is not { } node)
                return;
            if (host.Time.GetElapsedTime(start) >= FirstResponseWithin)
                throw new SpaceException(
                    SpaceError.NeedsUpgrade,
                    $"the first key space needs all nodes running and upgraded: {node.Problem}");
            await Task.Delay(TimeSpan.FromMilliseconds(350), host.Time, controller.Stopping);
        }
    }

    public SpaceRecord NewSpace(Guid id) =>
        host.Catalogue.Current.ById.GetValueOrDefault(id) is { Phase: not SpacePhase.Deleted } space
            ? space
            : throw new SpaceException(SpaceError.NotFound, "the space was deleted while it was being created");

    private Task<NodeResponse> CallFirstAsync(SpaceRecord space, NodeCall call, TimeSpan timeout) =>
        host.CallAsync(host.Catalogue.Find(space.Nodes[0])!, call, NodeCalls.RecordTime + timeout, controller.Stopping);

    public Task<PoolResult> CreateAsync(PoolCommand.Create command, Principal principal) =>
        StepAsync(command, command.Setup, async () =>
        {
            await ReserveAsync(command);
            return await OpenAsync(PrepareOf(command.SpaceId, command.Setup, principal), (_, _) => []);
        });

    public Task<PoolResult> BeginRestoreAsync(PoolCommand.BeginRestore command) =>
        StepAsync(command, command.Setup, () => ReserveAsync(command));

    public Task<PoolResult> UploadAsync(PoolCommand.Upload command) =>
        controller.Creations.RunAsync(command.SpaceId, async () =>
        {
            var upload = new NodeCall.Upload(command.SpaceId, command.Offset, command.Data);
            (await CallFirstAsync(NewSpace(command.SpaceId), upload, TimeSpan.FromSeconds(30))).OrThrow();
            return new PoolResult();
        });

    public Task<PoolResult> FinishRestoreAsync(PoolCommand.BeginRestore begun, Principal principal) =>
        StepAsync(begun, begun.Setup, async () =>
        {
            var memory = MemoryFor(await controller.EditAsync(_ => []), NewSpace(begun.SpaceId));
            var prepare = PrepareOf(begun.SpaceId, begun.Setup, principal) with { Bump = begun.Bump, Memory = memory };
            return await OpenAsync(prepare, (survey, space) =>
                space.Replaces == Guid.Empty ? [] : [Displace(survey, space, StoreState.Replaced, begun.Erases)]);
        });

    private Task<PoolResult> StepAsync(
        PoolCommand.NewSpace command, PoolCommand.Choices setup, Func<Task<PoolResult>> step) =>
        controller.Creations.RunAsync(command.SpaceId, async () =>
        {
            if (setup.Administrator is { } name && !Principal.IsName(name)
                || setup.PasswordHash is { } hash && !PasswordHash.IsValid(hash))
                throw new SpaceException(SpaceError.Invalid, "the administrator's name or password is invalid");
            if (setup is { Administrator: not null, PasswordHash: null } && !host.Settings.Tls.On)
                throw new SpaceException(SpaceError.Invalid, "without TLS, the administrator needs a password");
            if (host.Catalogue.Current.Spaces.GetValueOrDefault(command.Space)?.Phase == SpacePhase.Founding)
                await controller.EditAsync(survey => controller.Creations.DeleteAbandoned(survey, command.Space));
            return await step();
        });

    private async Task<PoolResult> ReserveAsync(PoolCommand.NewSpace command)
    {
        await CheckUpgradedAsync();
        await controller.EditAsync(
            survey => from space in new CatalogueEditor(survey, command).Edit().Cast<SpaceRecord>()
                      let risks = DiskForecast.Of(survey, command, [space]).Warnings
                      select risks is [] ? space : space with { Warnings = [.. space.Warnings ?? [], .. risks] },
            only: command is PoolCommand.Create ? command.SpaceId : null);
        return new PoolResult();
    }

    private NodeCall.Prepare PrepareOf(Guid space, PoolCommand.Choices setup, Principal principal) => new(
        space, 0, setup.Administrator, setup.PasswordHash, host.Root.IsAuthEnabled,
        principal is { Kind: PrincipalKind.User, Login: 0 } ? principal.Name : null);

    /// <summary>The last record of the live space whose name a new one has taken.</summary>
    public static SpaceRecord Displace(PoolSurvey survey, SpaceRecord space, StoreState state, bool erases)
    {
        var old = NamedStore.Live(survey, survey.Catalogue.ById[space.Replaces]);
        return (old with { Info = old.Info with { Figures = space.ReplacedFigures } }).Retire(survey, state, erases);
    }

    /// <summary>The result of the command that has opened a space.</summary>
    public static PoolResult ResultOf(PoolSurvey survey, SpaceRecord space) => new()
    {
        Spaces = [survey.Describe(space)],
        Warnings = space.Warnings,
        Kept = survey.DescribeKept(id => id == space.Replaces && id != space.Source),
    };

    /// <summary>Opens a space once its replicas serve, and only then retires those that it replaces.</summary>
    /// <param name="prepare">The call to its first node.</param>
    /// <param name="retire">Gives their records.</param>
    public async Task<PoolResult> OpenAsync(
        NodeCall.Prepare prepare, Func<PoolSurvey, SpaceRecord, IEnumerable<SpaceRecord>> retire)
    {
        var space = NewSpace(prepare.Space);
        var response = await CallFirstAsync(space, prepare, NodeCalls.LongWork);
        var archived = response.Failure is null ? await ListArchiveAsync(space.Name) : null;
        // No client has used it, so a space that has failed to form can be deleted.
        var after = await controller.EditAsync(survey => NewSpace(prepare.Space) switch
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
            var warnings = Repetition(opened.Name, first, archived) is { } text
                ? [.. opened.Warnings ?? [], text]
                : opened.Warnings;
            foreach (var warning in warnings ?? []) controller.Warn(opened.Name, warning);
            return opened with
            {
                Phase = SpacePhase.Open,
                Cluster = first.Cluster,
                Figures = first.Figures,
                ReplacedFigures = null,
                ExpectedBytes = null,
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

    private static string? Repetition(string name, ReplicaReport first, Dictionary<Guid, StoreFigures>? archived)
    {
        if (archived is null)
            return $"the archive cannot be listed; if it has an earlier key space {name}, revisions may repeat";
        var others = archived.Where(store => store.Key != first.Cluster).Select(store => store.Value).ToList();
        return (first.Figures ?? new StoreFigures(0, 0)).Behind(others) == 0 ? null
            : $"revisions or fencing tokens repeat: the cluster {first.Cluster} starts at revision {first.Revision} "
                + $"and uid {first.Uid}, and the archive has another key space {name} up to revision "
                + $"{others.Max(end => end.Revision)} and uid {others.Max(end => end.Uid)}";
    }

    /// <summary>Null if that fails. An archive that is down must not hold up a repair.</summary>
    public async Task<Dictionary<Guid, StoreFigures>?> ListArchiveAsync(string name)
    {
        using var limit = new CancellationTokenSource(ListingTime, host.Time);
        var listing = host.ListArchiveAsync(name, limit.Token).WaitAsync(limit.Token);
        await ((Task)listing).ConfigureAwait(IPoolNode.Quietly);
        return listing.IsCompletedSuccessfully ? await listing : null;
    }
}
