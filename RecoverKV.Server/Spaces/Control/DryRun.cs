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

    public async Task<PoolResult> RunAsync(PoolCommand.OnSpace command)
    {
        if (command is PoolCommand.NewSpace made) command = made with { SpaceId = host.NewId() };
        var survey = await controller.EditAsync(
            _ => [], until: found => command is not PoolCommand.Rescue || !found.LacksLeader(command.Space));
        if (command is PoolCommand.Revive revive)
        {
            var revival = Revival.Begin(survey, revive);
            var (source, displaced) = (await CountAsync(survey, revival.Source), revival.Displaced?.Info);
            var (space, disk) = (revival with { Source = revival.Source with { Info = source } }).Plan(survey, revive);
            return Result(new(displaced, source, displaced is null ? null : survey.KeptUntil), disk, space.Warnings);
        }

        var changes = new CatalogueEditor(survey, command).Edit();
        var record = changes.OfType<SpaceRecord>().FirstOrDefault();
        var removed = command is PoolCommand.Delete or PoolCommand.BeginRestore { Replaces: true }
            ? await CountAsync(survey, NamedStore.Resolve(survey, command))
            : null;
        var until = command is PoolCommand.Delete ? record?.Kept?.Until
            : removed is null || command.IsErasure ? null : survey.KeptUntil;
        return Result(new(removed, null, until), DiskForecast.Of(survey, command, changes), record?.Warnings);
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
                .FirstOrDefault(holder => holder.Report!.Free is var free && free.Memory >= store.Space.Cost
                    && free.Surplus >= SpaceDisk.For(store.Space.Quota)) is not { } node)
            return store.Info;
        var response = await host.CallAsync(
            Member.Parse($"{node.Name}@{node.Record.Address}"), new NodeCall.Inspect(store.Space, null), CountingTime,
            controller.Stopping);
        return store.Info with { Figures = response.Remains?.Figures };
    }
}
