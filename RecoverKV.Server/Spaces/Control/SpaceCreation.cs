using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>The steps that create a space, empty or from a backup. Each can be repeated. Thread-safe.</summary>
internal sealed class SpaceCreation(IPoolNode host, PoolController controller)
{
    // The first call to a node opens a connection and loads code, which a busy machine may not finish in one survey.
    private static readonly TimeSpan FirstResponseWithin = TimeSpan.FromSeconds(15);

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

    public SpaceRecord NewSpace(PoolCommand command) =>
        host.Catalogue.Current.ById.GetValueOrDefault(command.SpaceId) is { Phase: not SpacePhase.Deleted } space
            ? space
            : throw new SpaceException(SpaceError.NotFound, "the space was deleted while it was being created");

    private Task<NodeResponse> CallFirstAsync(SpaceRecord space, NodeCall call, TimeSpan timeout) =>
        host.CallAsync(host.Catalogue.Find(space.Nodes[0])!, call, NodeCalls.RecordTime + timeout, controller.Stopping);

    public async Task<PoolResult> UploadAsync(PoolCommand command)
    {
        var upload = new NodeCall.Upload(command.SpaceId, command.Offset, command.Data ?? []);
        (await CallFirstAsync(NewSpace(command), upload, TimeSpan.FromSeconds(30))).OrThrow();
        return new PoolResult();
    }

    public async Task<PoolResult> CreateAsync(PoolCommand command, Principal principal)
    {
        if (command.Administrator is { } name && !Principal.IsName(name)
            || command.PasswordHash is { } hash && !PasswordHash.IsValid(hash))
            throw new SpaceException(SpaceError.Invalid, "the administrator's name or password is invalid");
        if (command is { Administrator: not null, PasswordHash: null } && !host.Settings.Tls.On)
            throw new SpaceException(SpaceError.Invalid, "without TLS, the administrator needs a password");
        if (host.Catalogue.Current.Spaces.GetValueOrDefault(command.Space ?? "")?.Phase == SpacePhase.Founding)
            await controller.EditAsync(survey => controller.Creations.DeleteAbandoned(survey, command.Space));
        if (command.Action != PoolAction.FinishRestore)
        {
            await CheckUpgradedAsync();
            await controller.EditAsync(survey => new CatalogueEditor(survey, command).Edit());
            if (command.Action != PoolAction.Create) return new PoolResult();
        }

        var prepare = new NodeCall.Prepare(
            command.SpaceId, command.Bump, command.Administrator, command.PasswordHash,
            host.Root.IsAuthEnabled,
            principal is { Kind: PrincipalKind.User, Login: 0 } ? principal.Name : null);
        return await OpenAsync(command, prepare);
    }

    /// <summary>Opens a space once its replicas serve, and only then deletes the one that it replaces.</summary>
    /// <param name="command">The command.</param>
    /// <param name="prepare">The call to its first node.</param>
    /// <param name="inspected">For a rescue, the nodes whose replicas were compared. Another may have more.</param>
    public async Task<PoolResult> OpenAsync(PoolCommand command, NodeCall.Prepare prepare, string[]? inspected = null)
    {
        var space = NewSpace(command);
        var response = await CallFirstAsync(space, prepare, 1.1 * SpaceFounding.TimeFor(space));
        // No client has used it, so a space that has failed to form can be deleted.
        var after = await controller.EditAsync(survey => NewSpace(command) switch
        {
            { Phase: SpacePhase.Open } => [],
            var current when response.Failure is null => Open(survey, current),
            var current => [current.Delete()],
        });
        space = after.Catalogue.ById[space.Id];
        if (space.Phase != SpacePhase.Open) response.OrThrow();
        return new PoolResult { Spaces = [after.Describe(space)] };

        IEnumerable<CatalogueRecord> Open(PoolSurvey survey, SpaceRecord opened)
        {
            if (inspected is not null && survey.Orphans.Where(orphan => orphan.Space.Id == opened.Replaces)
                .SelectMany(orphan => orphan.Holders).Except(inspected).FirstOrDefault() is { } late)
                throw new SpaceException(SpaceError.Unavailable, $"{late} has returned with a replica; try again");
            yield return opened with { Phase = SpacePhase.Open, Cluster = survey.Describe(opened).Cluster };
            if (opened.Replaces == Guid.Empty) yield break;
            yield return survey.Catalogue.ById.GetValueOrDefault(opened.Replaces)?.Delete()
                ?? new SpaceRecord(opened.Replaces, command.Space!, SpacePhase.Deleted, 0, []);
        }
    }
}
