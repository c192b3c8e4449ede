using System.Diagnostics;
using RecoverKV.Actors.Logs;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Spaces;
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
        PoolCommand command;
        try
        {
            command = PoolWire.Decode(json.Span);
        }
        catch (SpaceException e)
        {
            return new PoolResult(PoolStatus.Refused, e.Message) { Error = e.Reason };
        }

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
            var result = await DispatchAsync(command, principal);
            if (AuditText(command) is { } text) host.Root.Audit(principal, LogSanitizer.Clean(text, 200));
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
                errors.Report($"the pool command {command.Verb}", e);
            return new PoolResult(PoolStatus.Retry, e.Message);
        }
    }

    private Task<PoolResult> DispatchAsync(PoolCommand command, Principal principal) => command switch
    {
        PoolCommand.List list => ListAsync(list),
        PoolCommand.CheckStop check => CheckStopAsync(check),
        PoolCommand.Backup backup => RelayBackupAsync(backup),
        PoolCommand.FindCopies find => new CopySearch(host, controller).RunAsync(find),
        PoolCommand.Update update => UpdateAsync(update),
        PoolCommand.Vacate vacate => VacateAsync(vacate),
        PoolCommand.Drain or PoolCommand.Undrain => DrainAsync(command),
        PoolCommand.Move or PoolCommand.Rebalance or PoolCommand.Abandon => EditAsync(command),
        // The handlers below take several steps, and never see a dry run.
        PoolCommand.OnSpace { IsDryRun: true } planned => new DryRun(host, controller).RunAsync(planned),
        PoolCommand.Delete delete => new SpaceDeletion(host, controller).RunAsync(delete),
        PoolCommand.Create create => _creation.CreateAsync(create, principal),
        PoolCommand.BeginRestore begin => _creation.BeginRestoreAsync(begin),
        PoolCommand.Upload upload => _creation.UploadAsync(upload),
        PoolCommand.FinishRestore finish => _creation.FinishRestoreAsync(finish.Begin, principal),
        PoolCommand.Revive revive => rescue.RunAsync(revive),
        _ => throw new UnreachableException(),
    };

    private static string? AuditText(PoolCommand command) => command switch
    {
        { IsQuery: true } or PoolCommand.Upload or PoolCommand.BeginRestore { Replaces: false } => null,
        PoolCommand.Delete { Erases: true } erase => $"erase the key space {erase.Space}",
        PoolCommand.OnSpace named => $"{command.Verb} the key space {named.Space}",
        PoolCommand.Drain drain => $"drain {drain.Node}",
        PoolCommand.Undrain undrain => $"undrain {undrain.Node}",
        PoolCommand.Vacate vacate => $"vacate {string.Join(", ", vacate.Nodes)}",
        _ => $"{command.Verb} the pool",
    };

    private static SpaceInfo Describe(PoolSurvey survey, string name) =>
        survey.DescribeAll().Find(space => space.Name == name)
        ?? survey.Describe(CatalogueEditor.Find(survey.Catalogue, name));

    private async Task<PoolResult> ListAsync(PoolCommand.List command)
    {
        var survey = await controller.EditAsync(_ => []);
        if (command.Space is { } name) return new PoolResult { Spaces = [Describe(survey, name)] };
        var spaces = survey.DescribeAll();
        return new PoolResult
        {
            Spaces = spaces,
            Nodes = survey.DescribeNodes(),
            Faults = SurveyFaults.Of(survey, spaces),
            Kept = survey.DescribeKept(_ => true),
        };
    }

    private async Task<PoolResult> CheckStopAsync(PoolCommand.CheckStop command)
    {
        List<SpaceRisk> risks = [];
        var survey = await controller.EditAsync(
            _ => [],
            until: found => (risks = Impact.OfStopping(found, CatalogueEditor.Known(found, command.Nodes))) is []);
        var others = survey.Catalogue.Spaces.Keys.Where(survey.LacksLeader).Except(risks.Select(r => r.Space)).ToList();
        return new PoolResult
        {
            Risks = risks,
            Warnings = others is [] ? null
                : [$"key spaces on other nodes have no quorum now: {string.Join(", ", others.Take(20))}"],
        };
    }

    private async Task<PoolResult> RelayBackupAsync(PoolCommand.Backup command)
    {
        var space = CatalogueEditor.Find(host.Catalogue.Current, command.Space);
        if (!space.Hosts.Contains(command.Node))
            throw new SpaceException(SpaceError.Unavailable, $"that node has no replica of {space.Name}");
        var response = await host.CallAsync(
            host.Catalogue.Find(command.Node)!, new NodeCall.Backup(space.Id, command.Data),
            TimeSpan.FromSeconds(30), controller.Stopping);
        return new PoolResult { Data = response.OrThrow().Data };
    }

    private Task<PoolResult> UpdateAsync(PoolCommand.Update command) =>
        EditAsync(command, (result, after) => result with { Spaces = [Describe(after, command.Space)] });

    private async Task<PoolResult> DrainAsync(PoolCommand command)
    {
        await _creation.CheckUpgradedAsync();
        return await EditAsync(command);
    }

    private Task<PoolResult> VacateAsync(PoolCommand.Vacate command) => EditAsync(command, (result, after) =>
    {
        var kept = string.Join(", ", after.Kept.Where(store => store.Holders.Intersect(command.Nodes).Any())
            .Select(store => store.Space.Name).Distinct().Take(20));
        var warning = $"deleted data does not move, so an undo may need these nodes: {kept}";
        return kept.Length == 0 ? result : result with { Warnings = [.. result.Warnings!, warning] };
    }, until: found => new CatalogueEditor(found, command).PlanVacating(command.Nodes) is []);

    // For a command that is one edit of the catalogue. Its dry run only leaves out the commit.
    private async Task<PoolResult> EditAsync(
        PoolCommand command, Func<PoolResult, PoolSurvey, PoolResult>? complete = null,
        Func<PoolSurvey, bool>? until = null)
    {
        var result = new PoolResult();
        var after = await controller.EditAsync(survey =>
        {
            var editor = new CatalogueEditor(survey, command);
            var changes = editor.Edit();
            var disk = DiskForecast.Of(survey, command, changes);
            result = new PoolResult
            {
                Moves = editor.Moves,
                Target = changes is [SpaceRecord only] ? only.Target : null,
                Plan = command.IsDryRun ? new(null, null, null) { Evicted = disk.Evicted } : null,
                Warnings = disk.Warnings,
            };
            return command.IsDryRun ? [] : changes;
        }, until: until);
        return complete?.Invoke(result, after) ?? result;
    }
}
