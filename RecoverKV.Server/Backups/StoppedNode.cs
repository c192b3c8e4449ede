using Microsoft.Data.Sqlite;
using RecoverKV.Actors;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Disk;
using RecoverKV.Actors.Storage.Scan;
using RecoverKV.Client;
using RecoverKV.Server.Spaces.Hosting;

namespace RecoverKV.Server.Backups;

/// <summary>A replica whose files have no damage.</summary>
/// <param name="Space">The name of its key space.</param>
/// <param name="Directory">Its data directory.</param>
/// <param name="Owner">Its identity.</param>
/// <param name="Head">Its checkpoint; null if it has none.</param>
/// <param name="Events">The number of events in its journal.</param>
internal sealed record IntactReplica(string Space, string Directory, Identity Owner, CheckpointHead? Head, long Events);

/// <summary>The data directory of a stopped node, with the key spaces below it, or that of one key space.</summary>
/// <param name="directory">Its path.</param>
internal sealed class StoppedNode(string directory)
{
    public bool Exists => Directory.Exists(directory) && Replicas().Any();

    private string Spaces => Path.Combine(directory, DirectoryContents.Spaces);

    /// <summary>Checks every replica, and changes nothing. No node can start meanwhile.</summary>
    /// <exception cref="NodeFailedException">The node is running.</exception>
    public List<SpaceFailure> Verify(Action<IntactReplica> intact, CancellationToken cancellation)
    {
        SqliteLibrary.Check();
        using var held = Lock();
        List<SpaceFailure> failures = [];
        foreach (var (space, path) in Replicas())
        {
            Try(space, path, () =>
            {
                using var replica = new StoppedReplica(path);
                var scan = replica.Scan(cancellation);
                if (scan.Found is var (file, cause))
                    throw new NodeFailedException($"{file} is damaged: {cause.OneLine()}");
                intact(new IntactReplica(space, path, replica.Identity, scan.Head, scan.Events));
            });
        }

        var catalogue = Path.Combine(Spaces, CatalogueFile.Name);
        if (File.Exists(catalogue)) Try(SpaceName.Default, catalogue, () => CatalogueFile.Read(catalogue));
        return failures;

        void Try(string space, string path, Action check)
        {
            try
            {
                check();
            }
            catch (Exception e) when (e is NodeFailedException or IOException or UnauthorizedAccessException
                or SqliteException)
            {
                failures.Add(new SpaceFailure(space, e switch
                {
                    DamagedDataException known => known.Damage,
                    NodeFailedException => e.Message,
                    _ => $"{path} cannot be read: {e.OneLine()}",
                }));
            }
        }
    }

    private DirectoryLock? Lock()
    {
        try
        {
            return DirectoryLock.TakeForReading(directory);
        }
        catch (NodeFailedException e)
        {
            throw new NodeFailedException($"{e.Message} Stop the node first; a running node checks its own files.", e);
        }
    }

    // A key space's directory is empty until its replica has started.
    private IEnumerable<(string Space, string Path)> Replicas() => SpaceFiles.List(Spaces)
        .OrderBy(space => space.Directory, StringComparer.Ordinal)
        .Select(space => (Space: space.Name, Path: DeviceNames.Combine(Spaces, space.Directory)))
        .Prepend((Space: OwnSpace(), Path: directory))
        .Where(replica => RescueSource.IsDataDirectory(replica.Path));

    private string OwnSpace() => new DirectoryInfo(directory) is { Parent.Name: DirectoryContents.Spaces } own
        ? DeviceNames.Unescape(own.Name).Split('.')[0]
        : SpaceName.Default;
}
