using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Stores;

namespace RecoverKV.PoolSimulation;

/// <summary>The names in the simulated archive, in which each store has one snapshot, at its last point.</summary>
internal sealed class ArchiveListing(World world) : IObjectStore
{
    public IAsyncEnumerable<StoredObject> ListAsync(string directory, string after, CancellationToken cancellation) =>
        (directory.Split('/') switch
        {
            [var name, ""] => world.Archived(name).Keys.Select(cluster => $"{cluster}/"),
            [var name, var id, "snapshots", ""] when world.Archived(name).TryGetValue(new Guid(id), out var end) =>
                [$"{new Point(end.Uid, end.Revision, 0).Text}-{Guid.Empty:N}"],
            _ => [],
        }).Select(name => new StoredObject(name)).ToAsyncEnumerable();

    public Task PutAsync(string path, ArraySegment<byte> content, CancellationToken cancellation) =>
        throw new NotSupportedException();

    public Task<byte[]?> GetAsync(string path, CancellationToken cancellation) => throw new NotSupportedException();

    public Task DeleteAsync(string path, CancellationToken cancellation) => throw new NotSupportedException();

    public void Dispose()
    {
    }
}
