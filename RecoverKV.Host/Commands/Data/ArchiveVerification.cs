using System.CommandLine;
using RecoverKV.Host.Commands.PoolData;
using RecoverKV.Server.Archive;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands.Data;

/// <summary>One run of <c>archive verify</c>. Both methods return the exit code.</summary>
internal sealed class ArchiveVerification(
    Terminal terminal, ParseResult parsed, StepProgress progress, ArchiveCoverage coverage, bool allSnapshots)
{
    public async Task<int> OfSpaceAsync(ClusterArchive archive, CancellationToken cancellation)
    {
        var problems = await ArchiveCheck.RunAsync(
            archive, allSnapshots, progress.Show, (start, replay) => Print(null, start, replay), cancellation);
        problems.ForEach(progress.Report);
        coverage.Report(progress);
        return problems.Count == 0 ? ExitCode.Done : ExitCode.NotDone;
    }

    /// <summary>Verifies the default space, and all that its catalogue lists.</summary>
    public async Task<int> OfPoolAsync(ClusterArchive root, CancellationToken cancellation)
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

        progress.Clear();
        return SpaceFailure.Report(terminal, parsed, failures, "not verified:") ? ExitCode.NotDone : ExitCode.Done;

        async Task CheckAsync(ClusterArchive archive)
        {
            var problems = await ArchiveCheck.RunAsync(archive, allSnapshots, progress.Show, (start, replay) =>
            {
                if (archive == root) spaces = new ArchivedSpaces(root, RecordedSpaces.Of(replay), replay.Point);
                Print(archive.Space, start, replay);
            }, cancellation);
            failures.AddRange(problems.Select(problem => new SpaceFailure(archive.Space, problem)));
        }
    }

    private void Print(string? space, Point start, Replay replay)
    {
        progress.Clear();
        var (keys, digest) = (replay.State.Count, $"{replay.State.Digest:x16}");
        var text = $"verified from revision {start.Revision} to {replay.Point}: {keys} keys, digest {digest}";
        JsonOutput.Print(terminal, parsed, space is null ? text : $"{space}: {text}", json =>
        {
            ArchivePoint.Write(json, "from", start);
            ArchivePoint.Write(json, "to", replay.Point);
            json.WriteNumber("keys", keys);
            json.WriteString("digest", digest);
            if (space is null) coverage.Write(json);
            else json.WriteString("space", space);
        });
    }
}
