using RecoverKV.Client;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Completes the archive of a store, and deletes the store. Thread-safe.</summary>
internal sealed class SpaceDeletion(IPoolNode host, PoolController controller)
{
    public async Task<PoolResult> RunAsync(PoolCommand.Delete command)
    {
        var (isStrict, warnings) = (command.IfArchived, new List<string>());
        if ((isStrict || host.Settings.Archive is not null)
            && await controller.EditAsync(_ => [], until: found => !found.LacksLeader(command.Space)) is var survey
            && DeletedBy(command, survey) is null)
        {
            var store = NamedStore.Resolve(survey, command);
            // The name may pass to another store during the upload.
            if (store.Space.Cluster != Guid.Empty) command = command with { Store = $"{store.Info.Id}" };
            if ((isStrict || !store.IsKept) && await CompleteArchiveAsync(survey, store) is { } cause)
                warnings.Add($"the archive of {command.Space} is not known to be complete: {cause.TrimEnd('.')}");
            if (isStrict && warnings is [var missing]) throw new SpaceException(SpaceError.Unavailable, missing);
        }

        var after = await controller.EditAsync(found =>
        {
            var changes = new CatalogueEditor(found, command).Edit();
            warnings.AddRange(DiskForecast.Of(found, command, changes).Warnings);
            return changes;
        });
        var copies = new RemainingCopies(after, new(command.Space, []) { Store = command.Store });
        if (command.Erases && copies.OtherStores is { } others) warnings.Add(others);
        var deleted = DeletedBy(command, after);
        return new PoolResult { Warnings = warnings, Kept = after.DescribeKept(id => id == deleted?.Id) };
    }

    private static SpaceRecord? DeletedBy(PoolCommand command, PoolSurvey survey) =>
        survey.Catalogue.ById.Values.FirstOrDefault(space => space.ChangedBy == command.Token);

    // Returns what is missing.
    private async Task<string?> CompleteArchiveAsync(PoolSurvey survey, NamedStore store)
    {
        if (!store.IsLive) return $"the space is {(store.IsKept ? "already deleted" : "orphaned")}";
        if (store.Space.Phase != SpacePhase.Open) return null;
        if (survey.LeaderOf(store.Space) is not var (node, _))
            return "the space has no quorum, so the writes since its last upload are missing";
        var response = await host.CallAsync(
            host.Catalogue.Find(node), new NodeCall.CompleteArchive(store.Space.Id), 2 * NodeCalls.ArchiveTime,
            controller.Stopping);
        return response.Failure;
    }
}
