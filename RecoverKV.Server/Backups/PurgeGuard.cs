using RecoverKV.Client;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>Decides which archives a pool may purge. A name proves nothing: another pool at the same URL may have a
/// live space of that name.</summary>
internal sealed class PurgeGuard(PoolHistory pool, TimeProvider time)
{
    // A pool that has run beside this one counts as alive for so long after its last write.
    private static readonly TimeSpan Silence = TimeSpan.FromDays(1);

    /// <summary>Whether the operator has selected one cluster by its id.</summary>
    public bool IsNamed { get; init; }

    /// <summary>Whether the operator vouches that the cluster's pool is gone. An idle pool uploads nothing, so the
    /// archive can refute that, but not prove it.</summary>
    public bool IsForced { get; init; }

    /// <exception cref="ArchiveException">None may be purged, or the name can mean several.</exception>
    public async Task<List<ClusterArchive>> ChooseAsync(List<ClusterArchive> archives, CancellationToken cancellation)
    {
        var name = archives[0].Space;
        var records = pool.Own.Named(name).ToLookup(space => space.Phase == SpacePhase.Deleted, space => space.Cluster);
        var living = name == SpaceName.Default
            ? [pool.Own.Cluster]
            : pool.Listed.Where(space => space.Name == name).Select(space => space.Cluster).Concat(records[false]);
        if (living.Any(cluster => !IsNamed || cluster == Guid.Empty || cluster == archives[0].Cluster))
            throw await RefusalAsync(
                $"the key space {name} exists, or has orphaned replicas; only an earlier store can be purged");
        var deleted = archives.FindAll(archive => records[true].Contains(archive.Cluster));
        var archived = pool.Own.Named(name).FindAll(space => deleted.Exists(one => one.Cluster == space.Cluster));
        if (deleted.Count > 1 && ArchiveSelection.LastOfOneSpace(archived) is null)
            throw await RefusalAsync("this pool has deleted several such stores");
        if (deleted.Count > 0) return deleted;

        var pools = await archives[0].SiblingsAsync(SpaceName.Default, cancellation);
        // A space that 0.3.0 deleted has no recorded cluster.
        if (IsNamed && records[true].Contains(Guid.Empty) && pools is [var only] && only.Cluster == pool.Own.Cluster
            && FormerPoolsOf(archives[0]).Count == 0)
            return [archives[0]];
        if (!IsForced)
            throw await RefusalAsync(
                $"this pool has no record of deleting that store of {name}, which may be another pool's. If that pool "
                + "is gone for good, as after a restore, add --force");
        await CheckGoneAsync(archives[0], pools, cancellation);
        return [archives[0]];

        async Task<ArchiveException> RefusalAsync(string why) =>
            new(IsNamed ? why : $"{why}; {await ArchiveSelection.ListAsync(archives, cancellation)}");
    }

    private List<RecordedSpaces> FormerPoolsOf(ClusterArchive archive) => pool.Ancestors.FindAll(
        former => former.Cluster == archive.Cluster || former.All.Exists(space => space.Cluster == archive.Cluster));

    private async Task CheckGoneAsync(
        ClusterArchive archive, List<ClusterArchive> pools, CancellationToken cancellation)
    {
        if (await Generation.ReadAsync(pools.Where(one => one.Cluster == pool.Own.Cluster), cancellation)
            is not [var own])
            throw new ArchiveException("this pool does not write to that archive, and cannot purge it by force");
        var since = Math.Max(own.Start.Time, (time.GetUtcNow() - Silence).ToUnixTimeMilliseconds());
        // Spaces that have survived a restore in place are in both catalogues.
        var related = FormerPoolsOf(archive)
            .SelectMany(former => former.Open.Select(space => archive.Sibling(space.Name, space.Cluster))
                .Prepend(archive.Sibling(SpaceName.Default, former.Cluster)))
            .Where(other => !pool.Own.All.Exists(space => space.Cluster == other.Cluster));
        var stores = await Generation.ReadAsync(related.Prepend(archive).DistinctBy(one => one.Cluster), cancellation);
        if (stores.Find(one => one.End.Time > since) is { } active)
            throw new ArchiveException(
                $"the pool of that store may still run: {active.Archive.Space}/{active.Cluster} was written at "
                + $"{Point.Show(active.End.Time)}, after this pool began. It can be purged a day after the last write");
    }
}
