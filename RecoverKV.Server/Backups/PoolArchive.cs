using System.Threading.RateLimiting;
using RecoverKV.Actors.Collection;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Spaces;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Common;
using RecoverKV.Server.Spaces.Planning;

namespace RecoverKV.Server.Backups;

/// <summary>An archive as the source of a pool. Spaces are replayed in memory, so their quotas decide how many are
/// read at once.</summary>
internal sealed class PoolArchive(
    ClusterArchive root, ArchiveCoverage coverage, Target target, RevisionBump bump, IReadOnlyList<Guid> chosen,
    IStepProgress progress) : IPoolSource, IDisposable
{
    // The rest is for the key history, the objects that are read ahead, and garbage.
    private static readonly int BudgetMiB = (int)(GarbageCollector.HeapLimit / 3 >> 20);

    private readonly ConcurrencyLimiter _memory = new(new() { PermitLimit = BudgetMiB, QueueLimit = int.MaxValue });
    private ArchivedSpaces? _spaces;
    private bool _hasExactCatalogue;

    /// <summary>Whether each space gets the users of its point, and not its latest ones.</summary>
    public bool RestoresUsers { get; init; }

    /// <inheritdoc/>
    public async Task<(SpaceCopy Copy, RecordedSpaces Spaces)> ReadDefaultAsync(
        string temporary, CancellationToken cancellation)
    {
        var (replay, newest) = await ReaderOf(root, progress.Show).ReadAsync(target, cancellation);
        _hasExactCatalogue = target.Time is not null && replay.Point.Uid < newest;
        _spaces = new ArchivedSpaces(root, RecordedSpaces.Of(replay), replay.Point)
        {
            Until = target.Time?.ToUnixTimeMilliseconds() ?? long.MaxValue,
            Chosen = chosen,
        };
        if (chosen.Count > 0) await CheckChosenAsync(_spaces.Recorded, cancellation);
        var reached = await RevisionBump.ReachedAsync(root, root.Space, progress.Report, cancellation);
        return (await SaveAsync(replay, reached, temporary, cancellation), _spaces.Recorded);
    }

    /// <inheritdoc/>
    public async Task<List<SpaceFailure>> FindUnrecordedAsync(RecordedSpaces spaces, CancellationToken cancellation)
    {
        _spaces!.ReportOthers(coverage, progress);
        return _hasExactCatalogue ? [] : await _spaces.FindNewerAsync(coverage, progress, cancellation);
    }

    /// <inheritdoc/>
    public async Task<SpaceCopy> ReadAsync(SpaceRecord space, string temporary, CancellationToken cancellation)
    {
        var own = await _spaces!.FindAsync(space, cancellation);
        using var memory = await _memory.AcquireAsync((int)Math.Min(space.Cost >> 20, BudgetMiB), cancellation);
        var (replay, _) = await ReaderOf(own, (_, _) => { }).ReadAsync(new Target(Time: target.Time), cancellation);
        var reached = await RevisionBump.ReachedAsync(own, own.Space, progress.Report, cancellation);
        return await SaveAsync(replay, reached, temporary, cancellation);
    }

    /// <inheritdoc/>
    public void Dispose() => _memory.Dispose();

    private async Task CheckChosenAsync(RecordedSpaces spaces, CancellationToken cancellation)
    {
        var unused = chosen.ToList();
        foreach (var space in spaces.Open)
        {
            var clusters = await root.SiblingsAsync(space.Name, cancellation);
            if (clusters.Count(archive => unused.Remove(archive.Cluster)) > 1)
                throw new ArchiveChoiceException(
                    $"{ArchivedSpaces.ChoiceOption}: expected only one cluster of {space.Name}");
        }

        if (unused.Count > 0)
            throw new ArchiveChoiceException(
                $"{ArchivedSpaces.ChoiceOption}: none of the catalogue's key spaces has an archive of {unused[0]}");
    }

    private ArchiveReader ReaderOf(ClusterArchive archive, Action<string, double> show) =>
        new(archive, show, text => progress.Report($"warning: {archive.Space}: {text}"))
        {
            KeepsLatestUsers = !RestoresUsers,
        };

    private Task<SpaceCopy> SaveAsync(
        Replay replay, List<StoreFigures> reached, string file, CancellationToken cancellation) =>
        OwnThread.Run(() =>
        {
            replay.Save(file, withHistory: bump.Keeps, cancellation);
            return new SpaceCopy(file, replay.Info, bump.EditOf(replay.Info, reached), replay.Point);
        }, cancellation);
}
