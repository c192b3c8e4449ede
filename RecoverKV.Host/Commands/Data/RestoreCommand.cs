using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;

namespace RecoverKV.Host.Commands;

/// <summary><c>restore FILE|- DIR</c> and <c>restore URL [DIR] [--time T|--revision N|--uid N]</c></summary>
internal sealed class RestoreCommand
{
    // How far a cluster from an archive continues above the archive's last uid.
    private const long Margin = 1_000_000_000;

    private const string Failed = "the restore failed";

    private readonly Argument<string> _source = Arguments.NeverEmpty(new Argument<string>("FILE")
    {
        Description = "The backup file, - for standard input, or an archive: s3://BUCKET/PREFIX or a directory.",
    });

    private readonly Argument<string> _directory = Arguments.NeverEmpty(new Argument<string>("DIR")
    {
        Description = "The directory in which to create one data directory per node, named after the node. Only an "
            + "archive has a default: data.",
        Arity = ArgumentArity.ZeroOrOne,
    });

    private readonly Option<bool> _keepRevision = Arguments.Flag(
        "--keep-revision", "Keep the revision and the key history of an archive, instead of bumping the revision.");

    private readonly Option<string> _nodes = BackupCommands.NodesOption();
    private readonly BumpRevisionOption _bump = new();
    private readonly Terminal _terminal;
    private readonly Command _command;
    private readonly ArchivePoint _point;
    private readonly IntoSpaceOptions _intoSpace;

    private RestoreCommand(Terminal terminal)
    {
        _terminal = terminal;
        _command = new Command("restore", "Create a new cluster from a backup or an archive")
        {
            _source, _directory, _nodes, _bump.Option, _keepRevision, JsonOutput.NewOption(),
        };
        _point = new ArchivePoint(_command);
        _intoSpace = new IntoSpaceOptions(_command, terminal);
        _command.SetAction(RunAsync);
    }

    private sealed record Plan(
        ParseResult Parsed, string Source, string Target, string[] Nodes, long Bump, ArchiveCoverage? Coverage = null);

    public static Command Create(Terminal terminal) => new RestoreCommand(terminal)._command;

    // The options are checked before standard input or the archive is read.
    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var (source, directory) = (parsed.GetRequiredValue(_source), parsed.GetValue(_directory));
        var plan = new Plan(
            parsed, source, Path.GetFullPath(directory ?? "data"), BackupCommands.NodesOf(parsed, _nodes),
            _bump.ValueOf(parsed));
        if (plan.Bump > 0 && parsed.GetValue(_keepRevision))
            throw new UsageException("--keep-revision cannot be used with --bump-revision");
        var space = _intoSpace.Read(parsed, source == "-" ? null : _terminal.Input, _directory, _nodes);
        if (source != "-" && !File.Exists(source) && (ArchiveLocation.IsUrl(source) || Directory.Exists(source)))
            return await InterruptSource.RunAsync(
                Failed, ended => space is null ? FromArchiveAsync(plan, ended) : FromArchiveAsync(plan, space, ended),
                cancellation);

        _point.RefuseAll(parsed, $"an archive, but {source} is neither an s3:// URL nor a directory");
        if (parsed.GetResult(SpaceOption.Name) is not null)
            throw new UsageException("--space selects a key space of an archive; to create one, use --into-space");
        if (space is not null)
            return await InterruptSource.RunAsync(Failed, ended => FromFileAsync(plan, space, ended), cancellation);
        if (directory is null) throw new UsageException("restore: expected DIR after the backup file (see --help)");
        await BackupStreams.ReadAsync(
            _terminal, source, path => Report(plan, Backup.Restore(path, plan.Target, plan.Nodes, plan.Bump), null),
            cancellation);
        return ExitCode.Done;
    }

    private async Task<int> FromFileAsync(Plan plan, NewSpace space, CancellationToken cancellation)
    {
        var created = await space.CreateAsync(async temporary =>
        {
            var backup = plan.Source;
            await BackupStreams.ReadAsync(_terminal, plan.Source, path =>
            {
                Backup.Verify(path);
                // The copy of standard input would be deleted on return.
                if (path != plan.Source) File.Move(path, backup = temporary);
            }, cancellation);
            return (backup, plan.Bump);
        }, cancellation);
        SpaceText.Print(_terminal, plan.Parsed, created);
        return ExitCode.Done;
    }

    private async Task<int> FromArchiveAsync(Plan plan, NewSpace space, CancellationToken cancellation)
    {
        var created = await space.CreateAsync(async temporary =>
        {
            using var progress = new StepProgress(_terminal);
            var (replay, bumped) = await ReplayAsync(plan, progress, cancellation);
            BackupCommands.Run(() => Backup.Write(temporary, replay.State, replay.Info, cancellation));
            return (temporary, bumped.Bump);
        }, cancellation);
        SpaceText.Print(_terminal, plan.Parsed, created);
        return ExitCode.Done;
    }

    private async Task<(Replay Replay, Plan Bumped)> ReplayAsync(
        Plan plan, StepProgress progress, CancellationToken cancellation)
    {
        var (replay, newest, coverage) = await _point.ReadAsync(plan.Parsed, plan.Source, progress, cancellation);
        if (!plan.Parsed.GetValue(_keepRevision))
            plan = plan with { Bump = newest - replay.Point.Uid + (plan.Bump > 0 ? plan.Bump : Margin) };
        // A bump discards the key history, so it need not be written.
        if (plan.Bump > 0) replay.State.Compact(replay.State.Revision);
        return (replay, plan with { Coverage = coverage });
    }

    private async Task<int> FromArchiveAsync(Plan given, CancellationToken cancellation)
    {
        BackupCommands.Run(() => Backup.CheckTargets(given.Target, given.Nodes));
        using var progress = new StepProgress(_terminal);
        var (replay, plan) = await ReplayAsync(given, progress, cancellation);
        progress.Show("writing the data directories", 0);
        BackupCommands.Run(() =>
        {
            var (created, file) =
                (DurableFiles.FirstMissing(plan.Target), Path.Combine(plan.Target, "restore.partial"));
            DurableFiles.CreateDirectory(plan.Target);
            try
            {
                CheckpointFile.Delete(file);
                Backup.Write(file, replay.State, replay.Info, cancellation);
                var restored = Backup.Restore(file, replay.Info, plan.Target, plan.Nodes, plan.Bump);
                progress.Clear();
                Report(plan, restored, replay.Point);
            }
            finally
            {
                CheckpointFile.Delete(file);
                DurableFiles.DeleteEmpty(plan.Target, created);
            }
        });
        return ExitCode.Done;
    }

    private void Report(Plan plan, (BackupInfo Backup, Guid Cluster) restored, Point? point)
    {
        BumpRevisionOption.Report(_terminal, restored.Backup, plan.Bump);
        JsonOutput.Print(
            _terminal, plan.Parsed,
            $"{plan.Target}: {BackupCommands.Describe(restored.Backup)}{_terminal.Out.NewLine}"
            + $"restored as a new store, {restored.Cluster:D}, of {string.Join(", ", plan.Nodes)}",
            json =>
            {
                BackupCommands.WriteNewCluster(json, plan.Target, restored.Backup, restored.Cluster, plan.Nodes);
                if (point is { } reached) ArchivePoint.Write(json, "point", reached);
                plan.Coverage?.Write(json);
            });
    }
}
