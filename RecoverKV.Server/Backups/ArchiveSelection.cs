using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>What the operator has given does not select exactly one store of an archive.</summary>
internal sealed class ArchiveChoiceException(string message) : Exception(message);

/// <summary>Resolves the name of a key space, with an optional time, to one store of an archive.</summary>
/// <param name="Space">The name.</param>
/// <param name="Own">The spaces that have had this name in a running pool.</param>
/// <param name="Inherited">Those of the pools from which it was restored.</param>
internal sealed record ArchiveSelection(string Space, List<SpaceRecord> Own, List<SpaceRecord> Inherited)
{
    // The archive does not record its retention time, so this stands for the shortest one in practice.
    private static readonly TimeSpan ShortRetention = TimeSpan.FromHours(1);

    /// <summary>Without a pool's records, a name resolves only if it has one store.</summary>
    /// <exception cref="ArchiveChoiceException">There are several.</exception>
    public static async Task<ClusterArchive> OnlyAsync(List<ClusterArchive> archives, CancellationToken cancellation) =>
        archives is [var only] ? only : throw new ArchiveChoiceException(await ListAsync(archives, cancellation));

    /// <summary>The last of some stores if each has replaced the previous one; null if their name was reused.</summary>
    public static SpaceRecord? LastOfOneSpace(List<SpaceRecord> records)
    {
        var opened = records.FindAll(one => one.Cluster != Guid.Empty);
        return opened.FindAll(one => !opened.Exists(next => next.Replaces == one.Id)) is [var only] ? only : null;
    }

    /// <summary>Lists the stores of a name with their time ranges, and says how to choose.</summary>
    public static async Task<string> ListAsync(
        List<ClusterArchive> archives, CancellationToken cancellation, string option = "--cluster")
    {
        var found = await Generation.ReadAsync(archives, cancellation);
        var stores = found.Select(one => $"{one}").Concat(
            archives.Except(found.Select(one => one.Archive)).Select(one => $"{one.Cluster} (nothing restorable)"));
        return $"the archive has these clusters of {archives[0].Space}: {string.Join(", ", stores)}; choose one with "
            + $"{option} ID";
    }

    /// <exception cref="ArchiveChoiceException">The records do not decide it.</exception>
    public async Task<ClusterArchive> ChooseAsync(
        List<ClusterArchive> archives, DateTimeOffset? time, CancellationToken cancellation) =>
        archives is [var only] && !Own.Exists(space => space.Cluster == only.Cluster)
            ? only
            : Choose(await Generation.ReadAsync(archives, cancellation), time?.ToUnixTimeMilliseconds())?.Archive
                ?? throw new ArchiveChoiceException(
                    $"the pool's records do not say which store is meant; {await ListAsync(archives, cancellation)}");

    /// <summary>The store that had the name at a time, or that has it now; null if that is uncertain.</summary>
    public Generation? Choose(List<Generation> all, long? time)
    {
        var started = all.FindAll(one => one.Start.Time <= time);
        if (started.Count == 0) return time is null || all.Count(IsKnown) == 1 ? Current(all) : null;

        // Once this pool has a store of the name, those of a drill or of an original that lives on do not count.
        if (started.Exists(IsOwn)) started = started.FindAll(IsOwn);
        var candidates = started.FindAll(
            one => !started.Exists(next => IsKnown(next) && one.End.Time < next.Start.Time));
        if (candidates is not [var chosen] || !IsKnown(chosen)) return null;
        if (time <= chosen.End.Time || chosen == Current(all)) return chosen;

        // After its last write it was idle, unless the name had passed to a store whose archive lacks that time.
        var isComplete = !all.Exists(one => one.Start.Time > time && one.SnapshotSpan >= ShortRetention)
            && Own.Concat(Inherited).All(
                space => space.Cluster == Guid.Empty || all.Exists(one => one.Cluster == space.Cluster));
        return isComplete ? chosen : null;
    }

    // The live store, or else the last of the only space that the pool has had.
    private Generation? Current(List<Generation> all)
    {
        var space = Own.Find(one => one.Phase == SpacePhase.Open) ?? LastOfOneSpace(Own);
        return all.Find(one => one.Cluster == space?.Cluster);
    }

    private bool IsOwn(Generation one) => Own.Exists(space => space.Cluster == one.Cluster);

    private bool IsKnown(Generation one) => IsOwn(one) || Inherited.Exists(space => space.Cluster == one.Cluster);
}
