using System.Text.Json;
using RecoverKV.Actors.Logs;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Carries out the commands of clients. Each needs the role root in the default space, and runs once however
/// often it is sent. Thread-safe.</summary>
internal sealed class PoolCommands(IPoolNode host, PoolController controller, SpaceRescue rescue, FrontErrors errors)
{
    private const int MaxRunning = 64, MaxRemembered = 256;

    // Shorter than the time after which a client takes the node for silent.
    private static readonly TimeSpan ReplyWithin = TimeSpan.FromMilliseconds(350);

    private readonly SpaceCreation _creation = new(host, controller);
    private readonly Lock _gate = new();
    private readonly OrderedDictionary<Guid, Task<PoolResult>> _commands = [];

    public async Task<PoolResult> HandleAsync(ReadOnlyMemory<byte> json, Principal principal, string origin)
    {
        if (await host.Root.AuthorizeAsync(principal, origin) is { } refusal) return refusal;
        if (Parse(json) is not { } command) return new PoolResult(PoolStatus.Refused, "the command is malformed");
        if (Start(command, principal) is not { } running)
            return new PoolResult(PoolStatus.Pending, "too many commands are running");
        await ((Task)running.WaitAsync(ReplyWithin, host.Time)).ConfigureAwait(IPoolNode.Quietly);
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
            return command is { Offset: >= 0, Bump: >= 0, FileBytes: >= 0 } && command.Token != Guid.Empty
                ? command
                : null;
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
            return _commands[command.Token] = host.StartAsync(() => RunAsync(command, principal));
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
                PoolAction.CheckStop => await CheckStopAsync(command),
                PoolAction.FindCopies => await new CopySearch(host, controller).RunAsync(command),
                PoolAction.Plan => await new DryRun(host, controller).RunAsync(command),
                PoolAction.Rescue or PoolAction.Adopt or PoolAction.Undo => await rescue.RunAsync(command),
                PoolAction.Delete or PoolAction.DeleteIfArchived =>
                    await new SpaceDeletion(host, controller).RunAsync(command),
                PoolAction.Upload =>
                    await controller.Creations.RunAsync(command.SpaceId, () => _creation.UploadAsync(command)),
                PoolAction.Create or PoolAction.BeginRestore or PoolAction.BeginReplace or PoolAction.FinishRestore =>
                    await controller.Creations.RunAsync(
                        command.SpaceId, () => _creation.CreateAsync(command, principal)),
                _ => await EditAsync(command),
            };
            if (!command.IsQuery && command.Action is not (PoolAction.Upload or PoolAction.BeginRestore))
                host.Root.Audit(principal, LogSanitizer.Clean(Describe(command), 200));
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

    private static string Describe(PoolCommand command) => command.Action switch
    {
        PoolAction.FinishRestore => "restore",
        PoolAction.BeginReplace => "replace",
        PoolAction.Delete or PoolAction.DeleteIfArchived => command.Erases ? "erase" : "delete",
        var action => action.ToString().ToLowerInvariant(),
    } + (command.Space is { } space
        ? $" the key space {space}"
        : $" {command.Node ?? string.Join(", ", command.Nodes ?? ["the pool"])}");

    private static PoolResult List(PoolSurvey survey, PoolCommand command)
    {
        var spaces = survey.DescribeAll();
        return command.Space is null
            ? new PoolResult
            {
                Spaces = spaces,
                Nodes = survey.DescribeNodes(),
                Faults = SurveyFaults.Of(survey, spaces),
                Kept = survey.DescribeKept(_ => true),
            }
            : new PoolResult
            {
                Spaces =
                [
                    spaces.Find(space => space.Name == command.Space)
                    ?? survey.Describe(CatalogueEditor.Find(survey.Catalogue, command)),
                ],
            };
    }

    private async Task<PoolResult> CheckStopAsync(PoolCommand command)
    {
        List<SpaceRisk> risks = [];
        var survey = await controller.EditAsync(
            _ => [],
            until: found => (risks = Impact.OfStopping(found, new CatalogueEditor(found, command).Nodes)) is []);
        var others = survey.Catalogue.Spaces.Keys.Where(survey.LacksLeader).Except(risks.Select(r => r.Space)).ToList();
        return new PoolResult
        {
            Risks = risks,
            Warnings = others is [] ? null
                : [$"key spaces on other nodes have no quorum now: {string.Join(", ", others.Take(20))}"],
        };
    }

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
        List<string> warnings = [];
        if (command.Action is PoolAction.Drain or PoolAction.Undrain) await _creation.CheckUpgradedAsync();
        var after = await controller.EditAsync(survey =>
        {
            var editor = new CatalogueEditor(survey, command);
            var changes = editor.Edit();
            moves = editor.Moves;
            warnings.AddRange(DiskForecast.Of(survey, command, changes).Warnings);
            return command.IsDryRun ? [] : changes;
        }, until: found =>
            command.Action != PoolAction.Vacate || new CatalogueEditor(found, command).PlanVacating() is []);
        if (command.Action == PoolAction.Update) return List(after, command) with { Warnings = warnings };
        var kept = after.Kept.Where(store => store.Holders.Intersect(command.Nodes ?? []).Any())
            .Select(store => store.Space.Name).Distinct().ToList();
        if (kept.Count > 0)
            warnings.Add(
                $"deleted data does not move, so an undo may need these nodes: {string.Join(", ", kept.Take(20))}");
        return new PoolResult { Moves = moves, Warnings = warnings };
    }
}
