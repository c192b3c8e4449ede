using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Says what a command would do to data, by the decisions that the command itself would make.
/// Thread-safe.</summary>
internal sealed class DryRun(IPoolNode host, PoolController controller)
{
    private static readonly TimeSpan CountingTime = TimeSpan.FromSeconds(10);

    public async Task<PoolResult> RunAsync(PoolCommand request)
    {
        var action = request.Planned ?? PoolAction.Plan;
        var deletes = action is PoolAction.Delete or PoolAction.DeleteIfArchived;
        var command = request with { Action = action, SpaceId = deletes ? Guid.Empty : host.NewId() };
        var survey = await controller.EditAsync(
            _ => [], until: found => action != PoolAction.Rescue || !found.LacksLeader(command.Space));
        if (survey.OlderNode is { } older)
            throw new SpaceException(SpaceError.NeedsUpgrade, $"{older} runs an older release; upgrade it first");
        if (action is PoolAction.Rescue or PoolAction.Adopt or PoolAction.Undo)
        {
            var (_, source, displaced) = Revival.Begin(survey, command);
            var end = displaced is null ? null : survey.KeptUntil;
            return new PoolResult { Plan = new(displaced?.Info, await CountAsync(survey, source), end) };
        }

        var record = new CatalogueEditor(survey, command).Edit().OfType<SpaceRecord>().FirstOrDefault();
        var removed = deletes || action == PoolAction.BeginReplace
            ? await CountAsync(survey, NamedStore.Resolve(survey, command))
            : null;
        var until = deletes ? record?.Kept?.Until : removed is null || command.Erases ? null : survey.KeptUntil;
        return new PoolResult { Plan = new(removed, null, until), Warnings = record?.Warnings };
    }

    // Only its files tell how many keys an orphan has. They are read where its whole quota fits into memory.
    private async Task<StoreInfo> CountAsync(PoolSurvey survey, NamedStore store)
    {
        if (store is not { Info.Figures: null, Stopped: { IsRunning: false } orphan, Space.Quota: > 0 }
            || orphan.Holders.Select(name => survey.Nodes[name])
                .FirstOrDefault(holder => holder.Report!.Free?.Memory >= store.Space.Cost) is not { } node)
            return store.Info;
        var response = await host.CallAsync(
            Member.Parse($"{node.Name}@{node.Record.Address}"), new NodeCall.Inspect(store.Space, null), CountingTime,
            controller.Stopping);
        return store.Info with { Figures = response.Remains?.Figures };
    }
}
