using System.CommandLine;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Spaces;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands.Data;

/// <summary>Restores a backup file or an archive as a key space of a running pool.</summary>
internal sealed class SpaceRestore(
    Terminal terminal, ParseResult parsed, string source, ArchivePoint point, RevisionBump bump)
{
    /// <summary>The key space to read from an archive; null leaves that to the options.</summary>
    public string? From { get; init; }

    /// <summary>Whether no question is asked.</summary>
    public bool IsConfirmed { get; init; }

    // Archived is null for a source that is not an archive.
    private sealed record Input(
        string File, long FileBytes, BackupInfo Info, string Origin, List<StoreFigures>? Archived = null);

    public Task<int> RunAsync(NewSpace space, CancellationToken cancellation) =>
        InterruptSource.RunAsync(RestoreCommand.Failed, ended => RestoreAsync(space, ended), cancellation);

    private async Task<int> RestoreAsync(NewSpace space, CancellationToken cancellation)
    {
        await using var client = await space.ConnectAsync(cancellation);
        var pool = await PoolHistory.AskAsync(client, cancellation);
        var change = await space.PlanAsync(client, pool.Listed, cancellation);
        using var scratch = new ScratchDirectory(null);
        var temporary = scratch.File("backup.rkv");
        var input = RestoreCommand.IsArchive(source)
            ? await FromArchiveAsync(pool, space.Name, temporary, cancellation)
            : await FromFileAsync(temporary, cancellation);
        change = await PoolChange.PlanAsync(client, change.RestoreOf(input.FileBytes), cancellation);

        var (id, added) = (input.Info.Cluster, BumpOf(input, change.Plan.Removed, pool.FiguresOf(space.Name)));
        var isForeign = space.Replaces && !pool.IsInLineage(space.Name, id);
        List<string> warnings = [.. change.Warnings];
        if (added == 0) warnings.Add(RevisionBump.Warning(added));
        if (isForeign) warnings.Add($"the source is another store, and not a known predecessor of {space.Name}");
        change = change with { Warnings = warnings };
        var summary = change.Summary with { Source = new(pool.NameOf(id), id, input.Info.Totals.Keys, input.Origin) };
        if (!summary.Announce(terminal, parsed)) return ExitCode.Done;
        if (isForeign && !IsConfirmed)
            await Confirmation.AskAsync(terminal, $"Replace {space.Name} with it?", cancellation);
        if (!IsConfirmed) await EvictionGuard.AskAsync(terminal, change.Plan, cancellation);

        await using var file = File.OpenRead(input.File);
        var result = await client.UploadAsync(change.RestoreOf(input.FileBytes), file, added, cancellation);
        result = await change.AddCopiesAsync(result, client, cancellation);
        SpaceText.Print(terminal, parsed, change.Report(terminal, result));
        return ExitCode.Done;
    }

    private async Task<Input> FromFileAsync(string temporary, CancellationToken cancellation)
    {
        var (file, info) = await BackupStreams.VerifyAsync(terminal, source, null, temporary, cancellation);
        return new Input(
            file, EvictionGuard.FileBytesOf(file), info,
            $"at revision {info.Totals.Revision}, from {(source == "-" ? "standard input" : source)}");
    }

    private async Task<Input> FromArchiveAsync(
        PoolHistory pool, string name, string temporary, CancellationToken cancellation)
    {
        using var progress = new StepProgress(terminal);
        var (replay, reached, _) = await point.ReadAsync(
            parsed, source, progress, From is null ? null : pool.SelectionOf(From), cancellation, name);
        if (!ChangeSummary.IsDryRun(parsed))
            BackupCommands.Run(() => replay.Save(temporary, withHistory: bump.Keeps, cancellation));
        return new Input(temporary, replay.State.FileBytes, replay.Info, $"at {replay.Point}, from {source}", reached);
    }

    private long BumpOf(Input input, StoreInfo? replaced, IEnumerable<StoreFigures?> recorded)
    {
        if (replaced is null && input.Archived is null) return bump.Given;
        // A space of another cluster than the backup's may have been bumped itself, so no margin is safe.
        if (replaced is { Figures: null } && replaced.Id != input.Info.Cluster && bump == default)
            throw new UsageException(
                $"no replica of {replaced.Name} tells its revision, and the data to restore is of another cluster, at "
                + $"revision {input.Info.Totals.Revision}; use --bump-revision to continue above all that clients have "
                + "seen");
        return bump.Above(input.Info, [replaced?.Figures, .. recorded, .. input.Archived ?? []]);
    }
}
