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
        if (survey.OlderNode is { } older) throw CatalogueEditor.NotUpgraded(older);
        if (action is PoolAction.Rescue or PoolAction.Adopt or PoolAction.Undo)
        {
            var revival = Revival.Begin(survey, command);
            var (source, displaced) = (await CountAsync(survey, revival.Source), revival.Displaced?.Info);
            var (space, disk) = (revival with { Source = revival.Source with { Info = source } }).Plan(survey, command);
            return Result(new(displaced, source, displaced is null ? null : survey.KeptUntil), disk, space.Warnings);
        }

        var changes = new CatalogueEditor(survey, command).Edit();
        var record = changes.OfType<SpaceRecord>().FirstOrDefault();
        var removed = deletes || action == PoolAction.BeginReplace
            ? await CountAsync(survey, NamedStore.Resolve(survey, command))
            : null;
        var until = deletes ? record?.Kept?.Until : removed is null || command.Erases ? null : survey.KeptUntil;
        // An open space still has the warnings of its creation.
        var notes = record?.Phase == SpacePhase.Open ? null : record?.Warnings;
        return Result(new(removed, null, until), DiskForecast.Of(survey, command, changes), notes);
    }

    private static PoolResult Result(StorePlan plan, DiskForecast disk, string[]? warnings)
    {
        var evicted = disk.Evicted;
        var isLost = evicted.Exists(own => own.Id == plan.Removed?.Id && !plan.Removed.Nodes.Except(own.Nodes).Any());
        return new PoolResult
        {
            Plan = plan with { KeptUntil = isLost ? null : plan.KeptUntil, Evicted = evicted },
            Warnings = [.. (warnings ?? []).Union(disk.Warnings)],
        };
    }

    // Only its files tell how many keys an orphan has. They are copied and loaded, where that displaces nothing.
    private async Task<StoreInfo> CountAsync(PoolSurvey survey, NamedStore store)
    {
        if (store is not { Info.Figures: null, Stopped: { IsRunning: false } orphan, Space.Quota: > 0 }
            || orphan.Holders.Select(name => survey.Nodes[name])
                .FirstOrDefault(holder => holder.Report!.Free is { } free && free.Memory >= store.Space.Cost
                    && free.Surplus >= SpaceDisk.For(store.Space.Quota)) is not { } node)
            return store.Info;
        var response = await host.CallAsync(
            Member.Parse($"{node.Name}@{node.Record.Address}"), new NodeCall.Inspect(store.Space, null), CountingTime,
            controller.Stopping);
        return store.Info with { Figures = response.Remains?.Figures };
    }
}
