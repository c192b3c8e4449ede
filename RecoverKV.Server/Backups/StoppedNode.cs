using Microsoft.Data.Sqlite;
using RecoverKV.Actors;
using RecoverKV.Actors.Common;
using RecoverKV.Actors.State;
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
/// <param name="HistoryRevision">The oldest revision that its history files reach; null if it has none.</param>
internal sealed record IntactReplica(
    string Space, string Directory, Identity Owner, CheckpointHead? Head, long Events, long? HistoryRevision);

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
        using var held = Lock("a running node checks its own files");
        List<SpaceFailure> failures = [];
        foreach (var (space, path) in Replicas())
        {
            Try(space, path, () =>
            {
                using var replica = new StoppedReplica(path);
                var scan = ScanIntact(replica, cancellation);
                var history = replica.VerifyHistory(scan.Head, cancellation);
                intact(new IntactReplica(space, path, replica.Identity, scan.Head, scan.Events, history));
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

    /// <summary>Checks one replica and loads its keys. It changes nothing.</summary>
    /// <param name="space">Its key space; null for the directory's own.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="NodeFailedException">The node is running, or the replica is missing or damaged.</exception>
    public KeyValueState Load(string? space, CancellationToken cancellation)
    {
        using var held = Lock("`dump` without --from reads a running cluster");
        space ??= OwnSpace();
        using var replica = new StoppedReplica(Replicas().Where(each => each.Space == space).ToList() switch
        {
            [var only] => only.Path,
            [] => throw new NodeFailedException(
                $"{directory} has no replica of the key space {space}; it has "
                + string.Join(", ", Replicas().Select(each => each.Space))),
            var several => throw new NodeFailedException(
                $"{directory} has several replicas of the key space {space}; name one of "
                + string.Join(", ", several.Select(each => each.Path))),
        });
        ScanIntact(replica, cancellation);
        var state = new KeyValueState();
        replica.Load(state, _ => cancellation.ThrowIfCancellationRequested());
        return state;
    }

    private static DiskScan ScanIntact(StoppedReplica replica, CancellationToken cancellation)
    {
        var scan = replica.Scan(cancellation);
        return scan.Found is var (file, cause)
            ? throw new NodeFailedException($"{file} is damaged: {cause.OneLine()}")
            : scan;
    }

    private DirectoryLock? Lock(string alternative)
    {
        SqliteLibrary.Check();
        try
        {
            return DirectoryLock.TakeForReading(directory);
        }
        catch (NodeFailedException e)
        {
            throw new NodeFailedException($"{e.Message} Stop the node first; {alternative}.", e);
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
