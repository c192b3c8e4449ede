using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Common;

namespace RecoverKV.Server.Backups;

/// <summary>Verifies the archive of a default space, and those of all spaces that its catalogue lists.</summary>
internal static class PoolArchiveCheck
{
    public static async Task<List<SpaceFailure>> RunAsync(
        ClusterArchive root, ArchiveCoverage coverage, bool allSnapshots, IStepProgress progress,
        Action<string, Point, Replay> verified, CancellationToken cancellation)
    {
        ArchivedSpaces? spaces = null;
        List<SpaceFailure> failures = [];
        await CheckAsync(root);
        if (spaces is null)
        {
            failures.AddRange((coverage.Others ?? []).Select(
                name => new SpaceFailure(name, "the catalogue cannot be read; verify this space with --space")));
        }
        else
        {
            failures.AddRange(await spaces.FindNewerAsync(coverage, progress, cancellation));
            foreach (var space in spaces.Recorded.Open)
            {
                try
                {
                    await CheckAsync(await spaces.FindAsync(space, cancellation));
                }
                catch (ArchiveException e)
                {
                    failures.Add(new SpaceFailure(space.Name, e.Message));
                }
            }

            spaces.ReportOthers(coverage, progress);
        }

        return failures;

        async Task CheckAsync(ClusterArchive archive)
        {
            var problems = await ArchiveCheck.RunAsync(archive, allSnapshots, progress.Show, (start, replay) =>
            {
                if (archive == root) spaces = new ArchivedSpaces(root, RecordedSpaces.Of(replay), replay.Point);
                verified(archive.Space, start, replay);
            }, cancellation);
            failures.AddRange(problems.Select(problem => new SpaceFailure(archive.Space, problem)));
        }
    }
}
