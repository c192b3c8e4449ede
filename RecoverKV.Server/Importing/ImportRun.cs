using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Common;

namespace RecoverKV.Server.Importing;

/// <summary>What an import has created.</summary>
/// <param name="Source">What was copied.</param>
/// <param name="Cluster">The id of the new cluster.</param>
/// <param name="Revision">The revision at which the new cluster starts.</param>
/// <param name="SourceChanged">Whether etcd went on to later revisions during the import.</param>
/// <param name="Access">The users and roles.</param>
internal sealed record Imported(BackupInfo Source, Guid Cluster, long Revision, bool SourceChanged, AccessState Access)
{
    /// <summary>What is added to the revision of the copy.</summary>
    public long Bump => Revision - Source.Totals.Revision;

    public IEnumerable<string> UsersWithoutPassword =>
        Access.Users.Values.Where(user => user.Hash.IsEmpty).Select(user => user.Name);
}

/// <summary>One import: it copies etcd into a temporary backup, compares that with etcd, and restores it.</summary>
/// <param name="progress">Where progress and warnings go.</param>
/// <param name="etcd">etcd.</param>
/// <param name="options">The limits of the new cluster.</param>
/// <param name="target">Gets a data directory for each node.</param>
/// <param name="nodes">The nodes of the new cluster.</param>
/// <param name="bump">What to add to the revision; see <see cref="BackupInfo.Bumped"/>.</param>
internal sealed class ImportRun(
    IStepProgress progress, IEtcdConnection etcd, ProtocolOptions options, string target, string[] nodes, long bump)
{
    /// <summary>The name of the temporary backup in the target directory.</summary>
    public const string Partial = "import.partial";

    /// <summary>The difference from etcd that a migration is most likely to overlook.</summary>
    public const string CompactionNote = "note: RecoverKV compacts its key history after 5 minutes; to leave that to "
        + "the clients, as etcd does, set recoverkv.history.keep-time = unlimited, and check history.keep-bytes";

    public const string NoKeysWarning = "warning: there are no keys to copy. Those of etcd's v2 API are left behind, "
        + "and RecoverKV does not serve v2; before you stop etcd, look for them with: curl CLIENT_URL/v2/keys";

    private const string Locked =
        "authentication stays enabled, as in etcd, and no administrator's password can be copied";

    private readonly EtcdSource _source = new(etcd);

    /// <summary>Runs it. If it fails, it leaves nothing behind.</summary>
    /// <exception cref="ImportException">etcd cannot be copied.</exception>
    /// <exception cref="BadBackupException">A data directory is not empty.</exception>
    public async Task<Imported> RunAsync(CancellationToken cancellation)
    {
        if (File.Exists(target)) throw new ImportException($"{target} is a file, not a directory");
        if (RescueSource.IsDataDirectory(target))
            throw new ImportException($"{target} already contains data: it is the data directory of a node");
        Backup.CheckTargets(target, nodes);
        var first = DurableFiles.FirstMissing(target);
        try
        {
            DurableFiles.CreateDirectory(target);
            using var exclusive = Lock();
            var backup = Path.Combine(target, Partial);
            try
            {
                // An import that was killed has left one.
                CheckpointFile.Delete(backup);
                return await RunAsync(backup, cancellation);
            }
            finally
            {
                CheckpointFile.Delete(backup);
            }
        }
        finally
        {
            DurableFiles.DeleteEmpty(target, first);
        }
    }

    private static bool IsLocked(AccessState access) => access.IsEnabled
        && !access.Users.Values.Any(user => !user.Hash.IsEmpty && user.Roles.Contains(Principal.Root));

    private FileStream Lock()
    {
        try
        {
            return new FileStream(
                Path.Combine(target, "import.lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 0,
                FileOptions.DeleteOnClose);
        }
        catch (IOException e) when (DurableFiles.IsHeld(e))
        {
            throw new ImportException($"another import is writing to {target}");
        }
    }

    private async Task<Imported> RunAsync(string backup, CancellationToken cancellation)
    {
        var copied = await CopyAsync(backup, needsAdministrator: false, cancellation);
        progress.Report("creating the data directories");
        var (_, cluster) = Backup.Restore(backup, target, nodes, new(copied.Bump, KeepsLeases: true), checkpoint =>
        {
            cancellation.ThrowIfCancellationRequested();
            ImportVerifier.CheckNode(checkpoint, copied.Source.Totals);
        });
        if (IsLocked(copied.Access))
            progress.Report(
                $"warning: {Locked}. Use a client certificate of one, or before you start the nodes, run "
                + $"`recoverkv auth reset-root --data {Path.Combine(target, nodes[0])}`");
        return copied with { Cluster = cluster };
    }

    /// <summary>Only writes the backup and compares it, so the result has no cluster.</summary>
    /// <param name="backup">The file.</param>
    /// <param name="needsAdministrator">Whether it refuses a copy to which no administrator could log in.</param>
    /// <param name="cancellation">Ends it.</param>
    public async Task<Imported> CopyAsync(string backup, bool needsAdministrator, CancellationToken cancellation)
    {
        var (revision, count) = await _source.HeadAsync(cancellation);
        progress.Report($"copying {count} keys at revision {revision} from {etcd.Name}");
        var users = new ImportedUsers();
        await users.ReadAsync(etcd, cancellation);
        if (needsAdministrator && IsLocked(users.State))
            throw new ImportException($"{Locked}; name one with --admin and --admin-password-file");
        var copy = new EtcdCopy(_source, revision, options, users.State);
        var info = await progress.CountAsync(count, () => copy.Keys, () => copy.WriteAsync(backup, cancellation));

        progress.Report("comparing the copy with etcd");
        var verifier = new ImportVerifier(_source, revision, copy.Leases);
        var latest = await progress.CountAsync(count, () => verifier.Keys, async () =>
        {
            await verifier.CompareAsync(backup, count, cancellation);
            return (await _source.HeadAsync(cancellation)).Revision;
        });

        // A client that has seen revision R resumes its watch at R + 1, which succeeds if the cluster starts there. If
        // etcd has moved on, the copy lacks changes that a client may have seen, so every such watch must fail.
        var changed = latest > revision;
        var step = bump + (changed ? latest - revision + 2 : 1);
        if (changed)
            progress.Report(
                $"warning: etcd went on to revision {latest}; its changes after revision {revision} are not copied");
        foreach (var warning in users.Warnings.Concat(copy.Leases.Warnings())) progress.Report($"warning: {warning}");
        progress.Report(CompactionNote);
        if (info.Totals.Keys == 0) progress.Report(NoKeysWarning);
        return new Imported(info, Guid.Empty, revision + step, changed, users.State);
    }
}
