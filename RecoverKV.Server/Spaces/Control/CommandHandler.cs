using RecoverKV.Actors.Configuration;
using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>The steps that handlers share. A handler holds all of a command: its static <c>Plan</c> checks and decides
/// from the survey alone, and its other methods wait, call nodes and commit. Thread-safe.</summary>
internal abstract class CommandHandler(IPoolNode host, PoolController controller)
{
    // The first call to a node opens a connection and loads code, which a busy machine may not finish in one survey.
    private static readonly TimeSpan FirstResponseWithin = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan ListingTime = TimeSpan.FromSeconds(5), CountingTime = TimeSpan.FromSeconds(10);

    protected IPoolNode Host => host;

    protected PoolController Controller => controller;

    protected Task<PoolSurvey> SurveyAsync(Func<PoolSurvey, bool>? until = null) =>
        controller.EditAsync(_ => [], until: until);

    protected Task<NodeResponse> CallAsync(string node, NodeCall call, TimeSpan timeout) =>
        host.CallAsync(host.Catalogue.Find(node), call, timeout, controller.Stopping);

    /// <summary>Runs a command that is one edit of the catalogue. Its dry run only leaves out the commit.</summary>
    protected async Task<PoolResult> ApplyAsync<T>(
        T command, Func<PoolSurvey, T, CommandPlan> planner, Func<PoolResult, PoolSurvey, PoolResult>? complete = null,
        Func<PoolSurvey, bool>? until = null) where T : PoolCommand
    {
        var result = new PoolResult();
        var after = await controller.EditAsync(survey =>
        {
            var (changes, placement, disk) = planner(survey, command);
            result = new PoolResult
            {
                Moves = placement.Moves,
                Target = changes is [SpaceRecord only] ? only.Target : null,
                Plan = command.IsDryRun ? new(null, null, null) { Evicted = disk.Evicted } : null,
                Warnings = disk.Warnings,
            };
            return command.IsDryRun ? [] : changes;
        }, until: until);
        return complete?.Invoke(result, after) ?? result;
    }

    /// <summary>Reports the plan of a command that takes several steps.</summary>
    protected async Task<PoolResult> DryRunAsync<T>(T command, Func<PoolSurvey, T, CommandPlan> planner)
    {
        var survey = await SurveyAsync();
        var plan = planner(survey, command);
        var removed = plan.Removed is var (store, _) ? await CountKeysAsync(survey, store) : null;
        var warnings = plan.Changes.OfType<SpaceRecord>().FirstOrDefault()?.Warnings;
        return DryRunResult(new(removed, null, plan.Removed?.KeptUntil), plan.Disk, warnings);
    }

    protected static PoolResult DryRunResult(StorePlan plan, DiskForecast disk, string[]? warnings)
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
    protected async Task<StoreInfo> CountKeysAsync(PoolSurvey survey, NamedStore store)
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

    /// <summary>Before the first catalogue, waits until all nodes respond.</summary>
    protected async Task CheckUpgradedAsync()
    {
        for (var start = host.Time.GetTimestamp(); host.Catalogue.Current.Version == 0;)
        {
            var survey = await SurveyAsync();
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

    /// <summary>Null if that fails. An archive that is down must not hold up a repair.</summary>
    protected async Task<Dictionary<Guid, StoreFigures>?> ListArchiveAsync(string name)
    {
        using var limit = new CancellationTokenSource(ListingTime, host.Time);
        var listing = host.ListArchiveAsync(name, limit.Token).WaitAsync(limit.Token);
        await ((Task)listing).ConfigureAwait(IPoolNode.Quietly);
        return listing.IsCompletedSuccessfully ? await listing : null;
    }
}
