using System.CommandLine;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;

namespace RecoverKV.Host.Commands.Data;

/// <summary>Restores a backup file or an archive as a key space of a running pool.</summary>
internal sealed class SpaceRestore(
    Terminal terminal, ParseResult parsed, string source, ArchivePoint point, RevisionBump bump)
{
    /// <summary>What to read from an archive; null leaves that to the options.</summary>
    public ArchiveSelection? Selection { get; init; }

    /// <summary>The space that is replaced, whose revisions must not repeat.</summary>
    public SpaceInfo? Replaced { get; init; }

    public Task<int> RunAsync(NewSpace space, CancellationToken cancellation) =>
        InterruptSource.RunAsync(RestoreCommand.Failed, async ended =>
        {
            var created = await space.CreateAsync(
                file => RestoreCommand.IsArchive(source) ? FromArchiveAsync(file, ended) : FromFileAsync(file, ended),
                ended);
            SpaceText.Print(terminal, parsed, created);
            return ExitCode.Done;
        }, cancellation);

    private async Task<(string, long)> FromFileAsync(string temporary, CancellationToken cancellation)
    {
        var (backup, added) = (source, bump.Given);
        await BackupStreams.ReadAsync(terminal, source, null, (path, _) =>
        {
            var info = Backup.Verify(path);
            if (Replaced is not null) added = bump.Above(AheadOf(info));
            // A temporary copy would be deleted on return.
            if (path != source) File.Move(path, backup = temporary);
        }, cancellation);
        return (backup, added);
    }

    private async Task<(string, long)> FromArchiveAsync(string temporary, CancellationToken cancellation)
    {
        using var progress = new StepProgress(terminal);
        var (replay, newest, _) = await point.ReadAsync(parsed, source, progress, Selection, cancellation);
        var added = bump.Above(Math.Max(newest - replay.Point.Uid, AheadOf(replay.Info)));
        BackupCommands.Run(() => replay.Save(temporary, withHistory: bump.Keeps, cancellation));
        return (temporary, added);
    }

    // A space of another cluster than the backup's may have been bumped itself, so no margin is safe.
    private long AheadOf(BackupInfo backup) => Replaced switch
    {
        { HasFigures: true } => Replaced.Revision - backup.Totals.Revision,
        not null when Replaced.Cluster != backup.Cluster && bump == default => throw new UsageException(
            $"no replica of {Replaced.Name} tells its revision, and the data to restore is of another cluster, at "
            + $"revision {backup.Totals.Revision}; use --bump-revision to continue above all that clients have seen"),
        _ => 0,
    };
}
