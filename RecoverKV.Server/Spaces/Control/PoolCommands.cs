using System.Diagnostics;
using System.Text.Json;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Carries out the commands of clients. Each needs the role root in the default space, and runs once however
/// often it is sent. Thread-safe.</summary>
internal sealed class PoolCommands(SpaceHost host, PoolController controller, FrontErrors errors)
{
    private const int MaxRunning = 64, MaxRemembered = 256;

    // Shorter than the time after which a client takes the node for silent.
    private static readonly TimeSpan ReplyWithin = TimeSpan.FromMilliseconds(350);

    // The first call to a node opens a connection and loads code, which a busy machine may not finish in one survey.
    private static readonly TimeSpan FirstResponseWithin = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<Guid, Task<PoolResult>> _commands = [];

    public async Task<PoolResult> HandleAsync(ReadOnlyMemory<byte> json, Principal principal, string origin)
    {
        if (host.Default.Current?.Access is not { } access || !await access.RefreshAsync())
            return new PoolResult(PoolStatus.Retry, "the default space is not available");
        if (new AccessRules(access.State, principal).Check(Requirement.Root, "manage key spaces") is { } denial)
        {
            access.Audit.Replied(principal, origin, denial.Error, denial.Text);
            return new PoolResult(PoolStatus.Refused, denial.Text) { AccessError = denial.Error };
        }

        if (Parse(json) is not { } command) return new PoolResult(PoolStatus.Refused, "the command is malformed");
        if (Start(command, principal) is not { } running)
            return new PoolResult(PoolStatus.Pending, "too many commands are running");
        await ((Task)running.WaitAsync(ReplyWithin)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted) return new PoolResult(PoolStatus.Pending);
        var result = await running;
        lock (_gate)
        {
            if (result.Status == PoolStatus.Retry || command.IsQuery) _commands.Remove(command.Token);
        }

        return result;
    }

    private static PoolCommand? Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            var command = JsonSerializer.Deserialize(json.Span, PoolJson.Default.PoolCommand);
            return command is { Offset: >= 0, Bump: >= 0 } && command.Token != Guid.Empty ? command : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private Task<PoolResult>? Start(PoolCommand command, Principal principal)
    {
        lock (_gate)
        {
            if (_commands.TryGetValue(command.Token, out var known)) return known;
            if (_commands.Values.Count(task => !task.IsCompleted) >= MaxRunning) return null;
            if (_commands.Count >= MaxRemembered) _commands.Remove(_commands.First(old => old.Value.IsCompleted).Key);
            return _commands[command.Token] = Task.Run(() => RunAsync(command, principal));
        }
    }

    private async Task<PoolResult> RunAsync(PoolCommand command, Principal principal)
    {
        try
        {
            var result = command.Action switch
            {
                PoolAction.List => List(await controller.EditAsync(_ => []), command),
                PoolAction.Backup => await RelayBackupAsync(command),
                PoolAction.Upload => await controller.Creations.RunAsync(command.SpaceId, () => UploadAsync(command)),
                PoolAction.Create or PoolAction.BeginRestore or PoolAction.FinishRestore =>
                    await controller.Creations.RunAsync(command.SpaceId, () => CreateAsync(command, principal)),
                _ => await EditAsync(command),
            };
            if (!command.IsQuery && command.Action is not (PoolAction.Upload or PoolAction.BeginRestore))
                host.Default.Current!.Access.Audit.Administered(principal, LogSanitizer.Clean(Describe(command), 200));
            return result;
        }
        catch (SpaceException e)
        {
            return new PoolResult(PoolStatus.Refused, e.Message) { Error = e.Reason };
        }
        catch (StoreFullException e)
        {
            var text = $"the default space, which has the catalogue, is full: {e.Message.TrimEnd('.')}";
            return new PoolResult(PoolStatus.Refused, text) { Error = SpaceError.NoCapacity };
        }
        catch (Exception e)
        {
            if (e is not (RecoverKvException or OperationCanceledException or ObjectDisposedException or IOException
                or TimeoutException))
                errors.Report($"the pool command {command.Action}", e);
            return new PoolResult(PoolStatus.Retry, e.Message);
        }
    }

    private static string Describe(PoolCommand command) =>
        (command.Action == PoolAction.FinishRestore ? "restore" : command.Action.ToString().ToLowerInvariant())
        + (command.Space is { } space ? $" the key space {space}" : $" {command.Node ?? "the pool"}");

    private static PoolResult List(PoolSurvey survey, PoolCommand command) => command.Space is null
        ? new PoolResult
        {
            Spaces = [.. survey.Catalogue.Spaces.Values.Select(survey.Describe)],
            Nodes = survey.DescribeNodes(),
        }
        : new PoolResult { Spaces = [survey.Describe(new CatalogueEditor(survey, command).Space)] };

    private async Task<PoolResult> RelayBackupAsync(PoolCommand command)
    {
        var space = CatalogueEditor.Find(host.Catalogue.Current, command);
        if (!space.Hosts.Contains(command.Node))
            throw new SpaceException(SpaceError.Unavailable, $"that node has no replica of {space.Name}");
        var response = await host.CallAsync(
            host.Catalogue.Find(command.Node!)!, new NodeCall.Backup(space.Id, command.Data ?? []),
            TimeSpan.FromSeconds(30), controller.Stopping);
        return new PoolResult { Data = response.OrThrow().Data };
    }

    private async Task<PoolResult> EditAsync(PoolCommand command)
    {
        List<SpaceMove> moves = [];
        if (command.Action is PoolAction.Create or PoolAction.BeginRestore or PoolAction.Drain or PoolAction.Undrain)
            await CheckUpgradedAsync();
        var after = await controller.EditAsync(survey =>
        {
            var editor = new CatalogueEditor(survey, command);
            var changes = editor.Edit();
            moves = editor.Moves;
            return command.IsDryRun ? [] : changes;
        });
        return command.Action == PoolAction.Update ? List(after, command) : new PoolResult { Moves = moves };
    }

    // A node that does not respond may run an older release, which could become the sequencer.
    private async Task CheckUpgradedAsync()
    {
        for (var clock = Stopwatch.StartNew(); host.Catalogue.Current.Version == 0;)
        {
            var survey = await controller.EditAsync(_ => []);
            if (survey.Catalogue.Version > 0 || survey.Nodes.Values.FirstOrDefault(n => n.Report is null) is not { } node)
                return;
            if (clock.Elapsed >= FirstResponseWithin)
                throw new SpaceException(
                    SpaceError.NeedsUpgrade,
                    $"the first key space needs all nodes running and upgraded: {node.Problem}");
            await Task.Delay(ReplyWithin, controller.Stopping);
        }
    }

    private SpaceRecord NewSpace(PoolCommand command) =>
        host.Catalogue.Current.ById.GetValueOrDefault(command.SpaceId) is { Phase: not SpacePhase.Deleted } space
            ? space
            : throw new SpaceException(SpaceError.NotFound, "the space was deleted while it was being created");

    private Task<NodeResponse> CallFirstAsync(SpaceRecord space, NodeCall call, TimeSpan timeout) =>
        host.CallAsync(host.Catalogue.Find(space.Nodes[0])!, call, timeout, controller.Stopping);

    private async Task<PoolResult> UploadAsync(PoolCommand command)
    {
        var upload = new NodeCall.Upload(command.SpaceId, command.Offset, command.Data ?? []);
        (await CallFirstAsync(NewSpace(command), upload, TimeSpan.FromSeconds(30))).OrThrow();
        return new PoolResult();
    }

    private async Task<PoolResult> CreateAsync(PoolCommand command, Principal principal)
    {
        if (command.Administrator is { } name && !Principal.IsName(name)
            || command.PasswordHash is { } hash && !PasswordHash.IsValid(hash))
            throw new SpaceException(SpaceError.Invalid, "the administrator's name or password is invalid");
        if (command is { Administrator: not null, PasswordHash: null } && !host.Settings.Tls.On)
            throw new SpaceException(SpaceError.Invalid, "without TLS, the administrator needs a password");
        if (host.Catalogue.Current.Spaces.GetValueOrDefault(command.Space ?? "")?.Phase == SpacePhase.Founding)
            await controller.EditAsync(survey => controller.Creations.DeleteAbandoned(survey, command.Space));
        if (command.Action != PoolAction.FinishRestore) await EditAsync(command);
        if (command.Action == PoolAction.BeginRestore) return new PoolResult();

        var space = NewSpace(command);
        var prepare = new NodeCall.Prepare(
            space.Id, command.Bump, command.Administrator, command.PasswordHash,
            host.Default.Current!.Access.State.IsEnabled,
            principal is { Kind: PrincipalKind.User, Login: 0 } ? principal.Name : null);
        var response = await CallFirstAsync(space, prepare, 1.1 * SpaceFounding.TimeFor(space));
        // No client has used it, so a space that has failed to form can be deleted.
        var after = await controller.EditAsync(survey => NewSpace(command) switch
        {
            { Phase: SpacePhase.Open } => [],
            var current when response.Failure is null =>
                [current with { Phase = SpacePhase.Open, Cluster = survey.Describe(current).Cluster }],
            var current => [current.Delete()],
        });
        if (after.Catalogue.ById[space.Id].Phase != SpacePhase.Open) response.OrThrow();
        return List(after, command);
    }
}
