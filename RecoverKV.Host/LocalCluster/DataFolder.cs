using System.Globalization;
using RecoverKV.Actors;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Host.LocalCluster;

/// <summary>The folder above the nodes' data folders, held by one <c>recoverkv up</c> at a time.</summary>
internal sealed class DataFolder : IDisposable
{
    private const string WeekMarker = "week-of-history";

    private readonly FileStream _lock;

    private DataFolder(FileStream @lock) => _lock = @lock;

    /// <summary>Takes hold of the folder, makes it if it is not there, and empties it if asked to.</summary>
    /// <exception cref="UsageException">It is no folder of a local cluster of this size.</exception>
    /// <exception cref="CommandFailedException">It is in use, or not accessible.</exception>
    public static DataFolder Open(LocalClusterOptions options)
    {
        var path = Path.GetFullPath(options.Data);
        try
        {
            Directory.CreateDirectory(path);
            var folder = new DataFolder(Lock(path));
            try
            {
                if (options.Fresh) DeletedByFresh(options).ForEach(DirectoryContents.Delete);
                else if (options.Changed is null) CheckSize(path, options.Nodes);
                if (options.Changed is null) ChangedMembership.Delete(path);
                if (NodeFolders(path).Count == 0) File.WriteAllBytes(Path.Combine(path, WeekMarker), []);
                // A partition is for the tests of one run.
                foreach (var node in NodeFolders(path)) Actors.Storage.DataFolder.LiftHealFrom(node);
                return folder;
            }
            catch
            {
                folder.Dispose();
                throw;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException($"cannot use the data directory {path}: {e.Message}");
        }
    }

    /// <summary>Whether the cluster keeps a week of key history. One that 0.5.0 created keeps the default.</summary>
    public static bool KeepsWeek(string path) => File.Exists(Path.Combine(path, WeekMarker));

    /// <inheritdoc/>
    public void Dispose() => _lock.Dispose();

    private static FileStream Lock(string path)
    {
        var file = Path.Combine(path, "up.lock");
        try
        {
            return new FileStream(file, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException e) when (DurableFiles.IsHeld(e))
        {
            throw new CommandFailedException(
                $"the data directory {path} is in use by another `recoverkv up`; stop it, or choose another directory "
                + "with --data");
        }
    }

    // Not one that somebody has set aside under another name.
    private static List<string> NodeFolders(string path) =>
        [.. Directory.GetDirectories(path, "node*")
            .Where(f => int.TryParse(Path.GetFileName(f)["node".Length..], NumberStyles.None, null, out _))
            .Where(NodeConfigFile.Marks)];

    /// <summary>The data directories that <c>--fresh</c> deletes.</summary>
    /// <exception cref="UsageException">A node's directory has other files.</exception>
    public static List<string> DeletedByFresh(LocalClusterOptions options)
    {
        foreach (var node in options.Plan().Concat(options.PlanSpares()))
        {
            if (!NodeConfigFile.Marks(node.Folder) && DirectoryContents.Of(node.Folder).Any())
                throw new UsageException(
                    $"--fresh: refusing to delete {node.Folder}, which was not created by `recoverkv up`; move it "
                    + "elsewhere");
        }

        return Directory.Exists(options.Data) ? NodeFolders(Path.GetFullPath(options.Data)) : [];
    }

    private static void CheckSize(string path, int nodes)
    {
        // A folder may be gone: its node starts over from the others.
        var found = NodeFolders(path).Select(NodeConfigFile.MembersIn).DefaultIfEmpty(0).Max();
        if (found > 0 && found != nodes)
            throw new UsageException(
                $"the data directory {path} belongs to a {found}-node cluster; use --nodes {found}, or delete its data "
                + "with --fresh. `recoverkv member` adds and removes nodes while the cluster runs");
    }
}
