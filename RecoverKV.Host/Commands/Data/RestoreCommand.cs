using System.CommandLine;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Server.Archive.Format;
using RecoverKV.Server.Archive.Restoring;
using RecoverKV.Server.Backups;

namespace RecoverKV.Host.Commands;

/// <summary><c>restore FILE|- DIR</c> and <c>restore URL [DIR] [--time T|--revision N|--uid N]</c></summary>
internal sealed class RestoreCommand
{
    public const string Failed = "the restore failed";

    private readonly Argument<string> _source = Arguments.Text(
        "FILE",
        "The backup file or snapshot of etcd, - for standard input, or an archive: s3://BUCKET/PREFIX or a directory.");

    private readonly Argument<string> _directory = Arguments.NeverEmpty(new Argument<string>("DIR")
    {
        Description = "The directory in which to create one data directory per node, named after the node. Only an "
            + "archive has a default: data.",
        Arity = ArgumentArity.ZeroOrOne,
    });

    private readonly Option<string> _nodes = BackupCommands.NodesOption();
    private readonly RevisionOptions _revision;
    private readonly Terminal _terminal;
    private readonly Command _command;
    private readonly ArchivePoint _point;
    private readonly IntoSpaceOptions _intoSpace;

    private RestoreCommand(Terminal terminal)
    {
        _terminal = terminal;
        _command = new Command("restore", "Create a new cluster from a backup, snapshot or archive")
        {
            _source, _directory, _nodes,
        };
        _revision = new RevisionOptions(_command);
        _command.Add(JsonOutput.NewOption());
        _point = new ArchivePoint(_command);
        _intoSpace = new IntoSpaceOptions(_command, terminal);
        _command.SetAction(RunAsync);
    }

    private sealed record Plan(
        ParseResult Parsed, string Source, string Target, string[] Nodes, RevisionBump Bump,
        ArchiveCoverage? Coverage = null);

    public static Command Create(Terminal terminal) => new RestoreCommand(terminal)._command;

    public static bool IsArchive(string source) =>
        source != "-" && !File.Exists(source) && (ArchiveLocation.IsUrl(source) || Directory.Exists(source));

    // The options are checked before standard input or the archive is read.
    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var (source, directory) = (parsed.GetRequiredValue(_source), parsed.GetValue(_directory));
        var (nodes, bump) = (BackupCommands.NodesOf(parsed, _nodes), _revision.Read(parsed));
        var plan = new Plan(parsed, source, Path.GetFullPath(directory ?? "data"), nodes, bump);
        var space = _intoSpace.Read(parsed, source == "-" ? null : _terminal.Input, _directory, _nodes);
        if (new PoolBackup(source).Exists)
            throw new CommandFailedException(
                $"{source} is a pool backup; use `pool restore` or `space restore`, or name one of its files");
        if (BackupCommands.Run(() => EtcdDirectory.Objection(source)) is { } why) throw new CommandFailedException(why);
        if (!IsArchive(source))
        {
            _point.RefuseAll(parsed, $"an archive, but {source} is neither an s3:// URL nor a directory");
            if (parsed.GetResult(SpaceOption.Name) is not null)
                throw new UsageException("--space selects a key space of an archive; to create one, use --into-space");
        }

        if (space is not null)
            return await new SpaceRestore(_terminal, parsed, source, _point, _revision).RunAsync(space, cancellation);
        if (IsArchive(source))
            return await InterruptSource.RunAsync(Failed, ended => FromArchiveAsync(plan, ended), cancellation);
        if (directory is null) throw new UsageException("restore: expected DIR after the backup file (see --help)");
        await BackupStreams.ReadAsync(_terminal, source, plan.Target, (path, _) => FromFile(plan, path), cancellation);
        return ExitCode.Done;
    }

    private void FromFile(Plan plan, string path)
    {
        var (info, needs) = BackupNeeds.Verify(path);
        var edit = plan.Bump.EditOf(info, [], isMove: info.IsFromEtcd);
        var restored = Backup.Restore(path, info, plan.Target, plan.Nodes, edit, hurries: true);
        Report(plan, needs, restored, edit, null);
        if (RecordedSpaces.AreIn(path, restored.Backup))
            _terminal.Error.WriteLine(
                $"{Failures.Prefix}note: this covers only the default key space; `pool backup` and `pool restore` "
                + "cover all");
    }

    private async Task<int> FromArchiveAsync(Plan given, CancellationToken cancellation)
    {
        BackupCommands.Run(() => Backup.CheckTargets(given.Target, given.Nodes));
        using var progress = new StepProgress(_terminal);
        var (replay, reached, coverage) = await _point.ReadAsync(
            given.Parsed, given.Source, progress, null, cancellation, SpaceName.Default,
            _revision.RestoresUsers(given.Parsed));
        var (plan, edit) = (given with { Coverage = coverage }, given.Bump.EditOf(replay.Info, reached));
        progress.Show("writing the data directories", 0);
        BackupCommands.Run(() => replay.UseBackup(plan.Target, withHistory: plan.Bump.Keeps, file =>
        {
            var restored = Backup.Restore(file, replay.Info, plan.Target, plan.Nodes, edit, hurries: true);
            progress.Clear();
            Report(plan, BackupNeeds.Of(file, restored.Backup), restored, edit, replay.Point);
        }, cancellation));
        return ExitCode.Done;
    }

    private void Report(
        Plan plan, BackupNeeds needs, (BackupInfo Backup, Guid Cluster) restored, RestoreEdit edit, Point? point)
    {
        _terminal.Error.WriteLine(
            $"{Failures.Prefix}note: the data takes {ByteSize.Up(needs.Memory)} of quota.memory. Each node needs "
            + $"more than {ByteSize.Up(needs.MemoryLimit)} of memory, and about {ByteSize.Up(needs.Disk)} of disk "
            + "space");
        BumpRevisionOption.Report(_terminal, restored.Backup, edit, plan.Bump);
        JsonOutput.Print(
            _terminal, plan.Parsed,
            $"{plan.Target}: {BackupCommands.Describe(restored.Backup)}{_terminal.Out.NewLine}"
            + $"restored as a new store, {restored.Cluster:D}, of {string.Join(", ", plan.Nodes)}",
            json =>
            {
                BackupCommands.WriteNewCluster(json, plan.Target, restored.Backup, restored.Cluster, plan.Nodes);
                if (point is { } reached) ArchivePoint.Write(json, "point", reached);
                plan.Coverage?.Write(json);
                json.WriteStartObject("needs");
                json.WriteNumber("quotaBytes", needs.Memory);
                json.WriteNumber("memoryBytes", needs.MemoryLimit);
                json.WriteNumber("diskBytes", needs.Disk);
                json.WriteEndObject();
            });
    }
}
