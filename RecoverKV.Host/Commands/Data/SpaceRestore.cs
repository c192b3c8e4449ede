using System.CommandLine;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Spaces;
using RecoverKV.Host.Commands.Changes;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands.Data;

/// <summary>Restores a backup file or an archive as a key space of a running pool.</summary>
internal sealed class SpaceRestore(
    Terminal terminal, ParseResult parsed, string source, ArchivePoint point, RevisionOptions options)
{
    private readonly RevisionBump _bump = options.Read(parsed);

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
        var command = change.RestoreOf(input.FileBytes) with { RestoresUsers = options.RestoresUsers(parsed) };
        change = await PoolChange.PlanAsync(client, command, cancellation);

        var id = input.Info.Cluster;
        var edit = _bump.EditOf(
            input.Info, [change.Plan.Removed?.Figures, .. pool.FiguresOf(space.Name), .. input.Archived ?? []],
            isMove: input.Info.IsFromEtcd && !space.Replaces);
        var isForeign = space.Replaces && !pool.IsInLineage(space.Name, id);
        List<string> warnings = [.. change.Warnings];
        if (_bump.WarningOf(edit) is { } warning) warnings.Add(warning);
        if (isForeign) warnings.Add($"the source is another store, and not a known predecessor of {space.Name}");
        change = change with { Warnings = warnings };
        var summary = change.Summary with { Source = new(pool.NameOf(id), id, input.Info.Totals.Keys, input.Origin) };
        if (!summary.Announce(terminal, parsed)) return ExitCode.Done;
        if (isForeign && !IsConfirmed)
            await Confirmation.AskAsync(terminal, $"Replace {space.Name} with it?", cancellation);
        if (!IsConfirmed) await EvictionGuard.AskAsync(terminal, change.Plan, cancellation);

        await using var file = File.OpenRead(input.File);
        command = change.RestoreOf(input.FileBytes) with { KeepsLeases = edit.KeepsLeases };
        var result = await client.UploadAsync(command, file, edit.Bump, cancellation);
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
            parsed, source, progress, From is null ? null : pool.SelectionOf(From), cancellation, name,
            options.RestoresUsers(parsed));
        if (!ChangeSummary.IsDryRun(parsed))
            BackupCommands.Run(() => replay.Save(temporary, withHistory: _bump.Keeps, cancellation));
        return new Input(temporary, replay.State.FileBytes, replay.Info, $"at {replay.Point}, from {source}", reached);
    }
}
