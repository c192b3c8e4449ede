using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage;

/// <summary>The result of a rescue.</summary>
/// <param name="From">The donor directory.</param>
/// <param name="Backup">Describes the rescued state.</param>
/// <param name="Cluster">The id of the new cluster.</param>
/// <param name="Edit">What was changed in that state.</param>
internal sealed record Rescued(string From, BackupInfo Backup, Guid Cluster, RestoreEdit Edit);

/// <summary>
/// R11: creates a new cluster from the best remaining data directory after the majority is lost. The choice follows the
/// election (R2). Each replica drops the entries outside the log of the newest accepted view, and the one with the
/// longest gapless log is the donor. All its entries count, whether or not they are known to be committed.
/// </summary>
internal static class Rescue
{
    private const string Working = "rescue.partial";

    /// <summary>
    /// Creates one data directory for each node of a new cluster. They appear only when all are complete. No temporary
    /// files remain, and the sources are not modified.
    /// </summary>
    /// <param name="target">The parent of the data directories, which are named after the nodes.</param>
    /// <param name="paths">Data directories that no node uses.</param>
    /// <param name="nodes">The nodes of the new cluster.</param>
    /// <param name="report">Receives report lines: each source's contents, the donor and possible losses.</param>
    /// <param name="edit">Decides what changes in the rescued state; null for nothing.</param>
    /// <param name="known">The newest view of replicas on other machines. With it, an empty cluster is rescued
    /// too.</param>
    /// <param name="loaded">Is told how much is in memory, and may throw.</param>
    /// <exception cref="BadBackupException">A rescue is not possible.</exception>
    /// <exception cref="NodeFailedException">A node uses one of the directories.</exception>
    public static Rescued Run(
        string target, IReadOnlyList<string> paths, IReadOnlyList<string> nodes, Action<string> report,
        Func<BackupInfo, RestoreEdit>? edit = null, View? known = null, Action<MemoryUse>? loaded = null)
    {
        if (RescueSource.IsDataDirectory(target))
            throw new BadBackupException($"{target} already contains data: it is the data directory of a node");
        Backup.CheckTargets(target, nodes);
        var directories = new List<RescueSource>();
        var first = DurableFiles.FirstMissing(target);
        try
        {
            foreach (var path in paths) directories.Add(RescueSource.Open(path));
            return Run(target, directories, nodes, report, edit, known, loaded);
        }
        finally
        {
            foreach (var directory in directories) directory.Dispose();
            var working = Path.Combine(target, Working);
            if (Directory.Exists(working)) Directory.Delete(working, recursive: true);
            DurableFiles.DeleteEmpty(target, first);
        }
    }

    private static Rescued Run(
        string target, List<RescueSource> directories, IReadOnlyList<string> nodes, Action<string> report,
        Func<BackupInfo, RestoreEdit>? edit, View? known, Action<MemoryUse>? loaded)
    {
        // Only one replica at a time is loaded and has a working copy, so each is read again when needed.
        var working = Path.Combine(target, Working);
        // An interrupted rescue may have left files, possibly of another state.
        if (Directory.Exists(working)) Directory.Delete(working, recursive: true);
        var copy = Path.Combine(working, "copy");
        var found = directories.Select(directory => directory.Read(copy, null, loaded).Found).ToArray();
        SeeThatTheyAreOfOneStore(found);
        var (witness, newest) = found.Select(f => (f.Path, f.View)).MaxBy(f => f.View.Epoch);
        if (known?.Epoch > newest.Epoch) (witness, newest) = ("another replica", known);
        for (var i = 0; i < found.Length; i++)
        {
            if (found[i].Replayed < newest.Epoch) found[i] = directories[i].Read(copy, newest, loaded).Found;
            report(found[i].ToString());
            if (found[i].IsOfOtherHistory || found[i].View.Epoch == newest.Epoch && found[i].View.DiffersFrom(newest))
                throw new BadBackupException(
                    $"{found[i].Path} and {witness} have different writes for the same epoch: a majority of the data "
                    + "directories was once replaced by older copies; decide which of the two to keep, and leave the "
                    + "other out");
        }

        var best = found.MaxBy(f => (f.Usable, known is null ? default : f.Replayed))!;
        if (best.Usable == Uid.Zero && (known is null || best.Replayed == Epoch.Zero))
            throw new BadBackupException("none of the data directories contains a usable write");
        report($"the best data directory is {best.Path}: it has all uids up to {best.Usable}");
        foreach (var line in RescueLosses.Lines(found, best, newest)) report(line);

        var file = Path.Combine(working, "rescued.rkv");
        var core = directories[Array.IndexOf(found, best)].Read(copy, newest, loaded).Core!;
        Write(file, core, newest with { Cluster = best.Cluster });
        var info = Backup.Verify(file);
        var chosen = edit?.Invoke(info) ?? default;
        return new Rescued(best.Path, info, Backup.Restore(file, info, target, nodes, chosen).Cluster, chosen);
    }

    private static void SeeThatTheyAreOfOneStore(RescuedReplica[] found)
    {
        var stores = found.Where(f => f.Cluster != Guid.Empty).DistinctBy(f => f.Cluster).ToArray();
        if (stores.Length > 1)
            throw new BadBackupException(
                $"{stores[0].Path} belongs to cluster {stores[0].Cluster:D}, but {stores[1].Path} belongs to cluster "
                + $"{stores[1].Cluster:D}; all data directories must be from the same cluster");
    }

    private static void Write(string path, ReplicaCore core, View view)
    {
        var totals = core.State.Totals;
        // R13: a watch may start where key history begins. If even the last revision lacks its changes, history begins
        // at an empty revision after it.
        if (totals is { Changes: 0, Compacted: > 1 })
            totals = totals with { Revision = totals.Revision + 1, Compacted = totals.Revision + 1 };
        Backup.Write(
            path, core.State,
            new BackupInfo(view.Cluster, core.Applied, totals, view.FrameSize, RestoredNodes.Record(view)));
    }
}
