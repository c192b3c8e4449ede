using System.Collections.Concurrent;
using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Stores;

namespace RecoverKV.Server.Spaces.Hosting;

/// <summary>Finds how far the stores of a name have got in the archive. The names of its objects tell that, so no key
/// is needed, and only the log after the last snapshot is listed.</summary>
internal static class ArchivedEnds
{
    /// <exception cref="ArchiveException">The archive cannot be listed.</exception>
    public static async Task<Dictionary<Guid, StoreFigures>> ReadAsync(
        ArchiveLocation location, string name, CancellationToken stop)
    {
        using var store = IObjectStore.Open(location);
        ConcurrentDictionary<Guid, StoreFigures> ends = [];
        var options = new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = stop };
        await Parallel.ForEachAsync(await ClusterArchive.ClustersAsync(store, name, stop), options, async (id, token) =>
        {
            var archive = new ClusterArchive(store, name, id, () => KeyRing.Load(null));
            var snapshots = await archive.SnapshotsAsync(token);
            var log = archive.SegmentsAsync(snapshots is [.., var last] ? last.End.Uid : 0, token);
            var inventory = new Inventory(snapshots, await log.ToListAsync(token));
            if (inventory.Objects.Any()) ends[id] = new StoreFigures(inventory.Newest.Uid, inventory.Newest.Revision);
        });
        return ends.ToDictionary();
    }
}
