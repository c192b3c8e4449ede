using RecoverKV.Actors.Logs;
using RecoverKV.Server.Archive.Format;

namespace RecoverKV.Server.Archive.Uploading;

/// <summary>Deletes what no point within the retention time needs: all that precedes the last snapshot from before that
/// time. It first reads that snapshot back.</summary>
internal sealed class Retention(ClusterArchive archive, TimeSpan retention, ArchiveHealth health)
{
    private const int Parallelism = 4;

    private Guid _verified;

    /// <summary>The snapshots from before the retention time. Both the store's clock and the nodes' clocks must say so,
    /// and ages count up to the newest snapshot, so one wrong clock deletes nothing early.</summary>
    public static List<SnapshotName> Expired(IReadOnlyList<SnapshotName> snapshots, TimeSpan retention) =>
    [
        .. snapshots.Where(name => snapshots[^1].Stored - name.Stored >= retention
            && snapshots[^1].End.Time - name.End.Time >= retention.TotalMilliseconds),
    ];

    /// <summary>Returns how many objects it has deleted.</summary>
    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        var snapshots = await archive.SnapshotsAsync(cancellation);
        if (snapshots.Count == 0) return 0;
        var (deleted, dropped) = (0, snapshots[..0]);
        if (Expired(snapshots, retention) is [.., var oldest] && await IsIntactAsync(oldest, cancellation))
        {
            var index = snapshots.IndexOf(oldest);
            (dropped, snapshots) = (snapshots[..index], snapshots[index..]);
            // Manifests go first, so that an interruption leaves no broken chain.
            await DeleteAsync(dropped.Select(name => name.Path).ToAsyncEnumerable());
            await DeleteAsync(archive.SegmentsAsync(0, cancellation)
                .Where(name => name.End.Uid <= oldest.End.Uid).Select(name => name.Path));
        }

        // A part without a manifest may belong to a running upload, unless a later snapshot has long overtaken it.
        await DeleteAsync(archive.PartsAsync(cancellation)
            .Where(part => SnapshotName.OfPart(part.Name) is var (uid, id) && !snapshots.Exists(name => name.Id == id)
                && (dropped.Exists(name => name.Id == id)
                    || uid <= snapshots[^1].End.Uid && snapshots[^1].Stored - part.Stored > TimeSpan.FromHours(1)))
            .Select(part => SnapshotName.PartDirectory + part.Name));
        if (deleted > 0)
            health.Log(
                LogEvents.ArchivePruned, $"Deleted {deleted} objects; the archive starts at {snapshots[0].End}");
        return deleted;

        Task DeleteAsync(IAsyncEnumerable<string> paths) => Parallel.ForEachAsync(
            paths, new ParallelOptions { MaxDegreeOfParallelism = Parallelism, CancellationToken = cancellation },
            async (path, token) =>
            {
                await archive.DeleteAsync(path, token);
                Interlocked.Increment(ref deleted);
            });
    }

    private async Task<bool> IsIntactAsync(SnapshotName name, CancellationToken cancellation)
    {
        if (_verified == name.Id) return true;
        try
        {
            var (manifest, digest) = (await archive.ReadAsync(name, cancellation), 0UL);
            for (var i = 0; i < manifest.Parts; i++)
                digest += (await archive.ReadPartAsync(name, i, cancellation)).Part.ComputeDigest();
            if (digest != manifest.Digest) throw archive.Bad(name.Path, "does not match its digest");
            _verified = name.Id;
            return true;
        }
        catch (BadObjectException e)
        {
            health.Log(LogEvents.ArchiveFailed, $"The archive keeps its expired objects, because {e.Message}");
            return false;
        }
    }
}
