using RecoverKV.Client;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Spaces.Control;

/// <summary>Waits briefly for the nodes to erase a store, and reports its <see cref="RemainingCopies"/>.
/// Thread-safe.</summary>
internal sealed class CopySearch(IPoolNode host, PoolController controller)
{
    public async Task<PoolResult> RunAsync(PoolCommand.FindCopies query)
    {
        var survey = await controller.EditAsync(
            _ => [], until: found => query.IsDryRun || new RemainingCopies(found, query).Unfinished is []);
        var copies = new RemainingCopies(survey, query);
        var archived = await new SpaceCreation(host, controller).ListArchiveAsync(query.Space);
        var location = host.Settings.Archive?.Location.ToString();
        return new PoolResult { Warnings = [.. copies.OnNodes(), .. copies.InArchive(location, archived?.Keys)] };
    }
}
