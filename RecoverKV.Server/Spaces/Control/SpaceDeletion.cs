using RecoverKV.Client;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Handles <c>space delete</c>: completes the archive of a store, and deletes the store.</summary>
internal sealed class SpaceDeletion(IPoolNode host, PoolController controller) : CommandHandler(host, controller)
{
    public static CommandPlan Plan(PoolSurvey survey, PoolCommand.Delete command) =>
        CommandPlan.Of(survey, command, plan =>
        {
            var store = StoreOf(survey, command);
            if (store.Stopped is { IsRunning: true })
                throw new SpaceException(
                    SpaceError.InUse, $"the orphaned key space {store.Space.Name} is in use; adopt it first");
            var deleted = store.Retire(survey, StoreState.Deleted, command.Erases);
            if (deleted.Kept is not null) plan.Disk.Retire(store, erases: false);
            plan.Removed = (store, deleted.Kept?.Until);
            return [deleted];
        });

    public async Task<PoolResult> RunAsync(PoolCommand.Delete command)
    {
        if (command.IsDryRun) return await DryRunAsync(command, Plan);
        var (isStrict, warnings) = (command.IfArchived, new List<string>());
        if ((isStrict || Host.Settings.Archive is not null)
            && await SurveyAsync(until: found => !found.LacksLeader(command.Space)) is var survey
            && survey.Catalogue.ChangedBy(command.Token) is null)
        {
            var store = StoreOf(survey, command);
            // The name may pass to another store during the upload.
            if (store.Space.Cluster != Guid.Empty) command = command with { Store = $"{store.Info.Id}" };
            if ((isStrict || !store.IsKept) && await CompleteArchiveAsync(survey, store) is { } cause)
                warnings.Add($"the archive of {command.Space} is not known to be complete: {cause.TrimEnd('.')}");
            if (isStrict && warnings is [var missing]) throw new SpaceException(SpaceError.Unavailable, missing);
        }

        var after = await Controller.EditAsync(found =>
        {
            var plan = Plan(found, command);
            warnings.AddRange(plan.Disk.Warnings);
            return plan.Changes;
        });
        var copies = new RemainingCopies(after, new(command.Space, []) { Store = command.Store });
        if (command.Erases && copies.OtherStores is { } others) warnings.Add(others);
        var deleted = after.Catalogue.ChangedBy(command.Token);
        return new PoolResult { Warnings = warnings, Kept = after.DescribeKept(id => id == deleted?.Id) };
    }

    // A store that is already deleted can still be erased.
    private static NamedStore StoreOf(PoolSurvey survey, PoolCommand.Delete command) =>
        NamedStore.Resolve(survey, command, store => command.Erases || !store.IsKept);

    // Returns why the archive may be incomplete; null if it is complete.
    private async Task<string?> CompleteArchiveAsync(PoolSurvey survey, NamedStore store)
    {
        if (!store.IsLive) return $"the space is {(store.IsKept ? "already deleted" : "orphaned")}";
        if (store.Space.Phase != SpacePhase.Open) return null;
        if (survey.LeaderOf(store.Space) is not var (node, _))
            return "the space has no quorum, so the writes since its last upload are missing";
        return (await CallAsync(node, new NodeCall.CompleteArchive(store.Space.Id), 2 * NodeCalls.ArchiveTime)).Failure;
    }
}
