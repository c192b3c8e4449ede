using RecoverKV.Client;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Common;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>Matches the catalogue in a default space's archive with the archives of the other spaces.
/// Thread-safe.</summary>
/// <param name="root">The archive of the default space.</param>
/// <param name="recorded">Its catalogue.</param>
/// <param name="point">The point of that catalogue.</param>
internal sealed class ArchivedSpaces(ClusterArchive root, RecordedSpaces recorded, Point point)
{
    public const string ChoiceOption = "--space-clusters";

    public RecordedSpaces Recorded => recorded;

    /// <summary>The time to restore, in Unix milliseconds.</summary>
    public long Until { get; init; } = long.MaxValue;

    /// <summary>The clusters that the operator has chosen, whatever the catalogue says.</summary>
    public IReadOnlyList<Guid> Chosen { get; init; } = [];

    /// <summary>The archive of an open space.</summary>
    /// <exception cref="ArchiveException">It has none, or which one is its own is unknown.</exception>
    public async Task<ClusterArchive> FindAsync(SpaceRecord space, CancellationToken cancellation)
    {
        var archives = await root.SiblingsAsync(space.Name, cancellation);
        var all = await Generation.ReadAsync(archives, cancellation);
        if (all.Count == 0) throw new ArchiveException("the archive has nothing of it");
        var own = all.Find(one => Chosen.Contains(one.Cluster)) ?? all.Find(one => one.Cluster == space.Cluster);
        if (own is not null) return own.Archive;
        if (space.Cluster != Guid.Empty)
            throw new ArchiveException($"the archive lacks its cluster {space.Cluster}");

        // Records of 0.3.0 have no cluster id. If each has one archive, the open space is the last. Any other guess
        // could give a deleted tenant's data to its successor.
        var unclaimed = all.FindAll(one => one.Start.Time <= Until && !IsRecorded(one.Cluster));
        return unclaimed.Count == WithoutCluster(space.Name)
            ? unclaimed[^1].Archive
            : throw new ArchiveException(
                "the catalogue does not record its cluster, and "
                + await ArchiveSelection.ListAsync(archives, cancellation, $"pool restore {ChoiceOption}"));
    }

    /// <summary>The spaces that may have been opened after the catalogue's point.</summary>
    public async Task<List<SpaceFailure>> FindNewerAsync(
        ArchiveCoverage coverage, IStepProgress progress, CancellationToken cancellation)
    {
        if (coverage.Others is null)
            progress.Report("warning: the archive cannot be listed, so it may have spaces that the catalogue lacks");
        List<Generation> newer = [];
        await foreach (var (_, read) in ReadAhead.Of(coverage.Others ?? [], 8, NewerOfAsync, cancellation))
            newer.AddRange(await read);

        foreach (var other in await root.SiblingsAsync(SpaceName.Default, cancellation))
        {
            if (newer.Count == 0 || other.Cluster == root.Cluster) continue;
            try
            {
                var reader = new ArchiveReader(other, progress.Show, _ => { });
                var theirs = RecordedSpaces.Of((await reader.ReadAsync(new Target(), cancellation)).Replay);
                newer.RemoveAll(one => theirs.All.Exists(space => space.Cluster == one.Cluster));
            }
            catch (ArchiveException e)
            {
                progress.Report($"warning: cannot tell which spaces belong to the pool {other.Cluster}: {e.Message}");
            }
        }

        return newer.ConvertAll(one => new SpaceFailure(
            one.Archive.Space, $"its cluster {one} is newer than the archived catalogue of {Point.Show(point.Time)}")
        {
            Options = $" --cluster {one.Cluster}" + (IsOpen(one.Archive.Space) ? " --replace" : ""),
        });
    }

    /// <summary>Names the archive's spaces that the pool did not have at its point.</summary>
    public void ReportOthers(ArchiveCoverage coverage, IStepProgress progress)
    {
        if (coverage.Others?.Where(name => !IsOpen(name)).ToList() is [_, ..] others)
            progress.Report(
                $"note: the archive also has {string.Join(", ", others)}, which the catalogue does not list at this "
                + "point");
    }

    private async Task<List<Generation>> NewerOfAsync(string name, CancellationToken cancellation)
    {
        var unknown = (await root.SiblingsAsync(name, cancellation))
            .Where(archive => !IsRecorded(archive.Cluster) && !Chosen.Contains(archive.Cluster));
        var unclaimed = (await Generation.ReadAsync(unknown, cancellation)).FindAll(one => one.Start.Time <= Until);
        var records = recorded.Named(name);
        // Each record without a cluster explains one archive, but a deleted one none that began after the point.
        var explained = Math.Min(
            WithoutCluster(name),
            unclaimed.Count(one => one.Start.Time < point.Time)
            + records.Count(space => space.Phase == SpacePhase.Open && space.Cluster == Guid.Empty));
        return [.. unclaimed.Skip(explained).Where(one => one.End.Time >= point.Time || !records.All(IsFinished))];
    }

    private static bool IsFinished(SpaceRecord space) => space.Phase is SpacePhase.Open or SpacePhase.Deleted;

    private bool IsOpen(string name) => recorded.Named(name) is [{ Phase: SpacePhase.Open }, ..];

    private bool IsRecorded(Guid cluster) =>
        recorded.All.Exists(space => IsFinished(space) && space.Cluster == cluster);

    private int WithoutCluster(string name) =>
        recorded.Named(name).Count(space => IsFinished(space) && space.Cluster == Guid.Empty);
}
