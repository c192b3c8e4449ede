using System.CommandLine;
using System.CommandLine.Invocation;
using System.Text;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;
using RecoverKV.Host.Commands.Data;
using RecoverKV.Server.Backups;
using RecoverKV.Server.Etcd.Snapshots;

namespace RecoverKV.Host.Commands;

/// <summary><c>export --etcd-snapshot FILE [--from SOURCE] [--root-password-file FILE]</c></summary>
internal sealed class ExportCommand
{
    private readonly Option<string?> _file =
        Arguments.Text("--etcd-snapshot", "FILE", "The snapshot to create, which must not exist.");

    private readonly Option<string?> _from = Arguments.Text(
        "--from", "SOURCE",
        "Read a backup file, a directory from `pool backup` or an archive, instead of a running cluster.");

    private readonly Option<string?> _rootPassword = Arguments.Text(
        "--root-password-file", "FILE", "In the snapshot, give the user root the password in this file.");

    private readonly Terminal _terminal;
    private readonly Command _command;
    private readonly ArchivePoint _point;

    private ExportCommand(CommandContext context)
    {
        _terminal = context.Terminal;
        _command = context.NewCommand("export", "Write a key space as a snapshot of etcd", FromCluster, timeout: 30);
        _command.With(_file, _from, _rootPassword, JsonOutput.NewOption());
        (_point, var connect) = (new ArchivePoint(_command), (AsynchronousCommandLineAction)_command.Action!);
        _command.SetAction((parsed, cancellation) => parsed.GetValue(_from) is { } source
            ? RunAsync(PlanOf(parsed), (path, end) => FromSourceAsync(parsed, source, path, end), cancellation)
            : connect.InvokeAsync(parsed, cancellation));
    }

    // Gets the path for a temporary backup, and returns the backup that is to be exported.
    private delegate Task<Input> Source(string temporary, CancellationToken cancellation);

    // Others are the key spaces that are left out although none was named.
    private sealed record Input(string Path, BackupInfo Info, List<string> Others);

    private sealed record Plan(ParseResult Parsed, string Target, string? RootPassword);

    public static Command Create(CommandContext context) => new ExportCommand(context)._command;

    private Plan PlanOf(ParseResult parsed)
    {
        if (parsed.GetValue(_file) is not ({ Length: > 0 } and not "-" and var name))
            throw new UsageException("export: expected --etcd-snapshot FILE; for keys and values as text, use `dump`");
        var target = Path.GetFullPath(name);
        if (Path.Exists(target)) throw new UsageException($"{target} already exists; choose another name or remove it");
        var password = parsed.GetValue(_rootPassword) is { } file
            ? NewPasswordArguments.Clean(PasswordInput.FromFile(file, _terminal.Input))
            : null;
        return Encoding.UTF8.GetByteCount(password ?? "") <= BcryptHash.MaxPasswordBytes
            ? new Plan(parsed, target, password)
            : throw new UsageException($"a password for etcd must not exceed {BcryptHash.MaxPasswordBytes} bytes");
    }

    private StoreCall FromCluster(ParseResult parsed)
    {
        _point.RefuseAll(parsed, "--from");
        var plan = PlanOf(parsed);
        return (client, cancellation) => RunAsync(plan, async (path, end) =>
        {
            var info = await BackupCommands.CreateAsync(_terminal, client, null, path, end);
            return new Input(path, info, await OtherSpaces.FindAsync(client, path, info, end));
        }, cancellation);
    }

    private async Task<Input> FromSourceAsync(
        ParseResult parsed, string source, string temporary, CancellationToken cancellation)
    {
        var (pool, space) = (new PoolBackup(source), SpaceOption.Read(parsed));
        if (pool.Exists)
            source = pool.FileOf(space ?? SpaceName.Default);
        else if (RestoreCommand.IsArchive(source))
            return OfPool(temporary, await FromArchiveAsync(parsed, source, temporary, cancellation));
        else if (parsed.GetResult(SpaceOption.Name) is not null)
            throw new UsageException($"--space does not apply, because {source} has only one key space");

        _point.RefuseAll(parsed, $"an archive, but {source} is a file");
        var (file, backup) = await BackupStreams.VerifyAsync(
            _terminal, source, Path.GetDirectoryName(temporary), temporary, cancellation);
        return pool.Exists ? OfPool(file, backup) : new Input(file, backup, []);

        Input OfPool(string path, BackupInfo info) =>
            new(path, info, space is null ? OtherSpaces.RecordedIn(path, info) : []);
    }

    private async Task<BackupInfo> FromArchiveAsync(
        ParseResult parsed, string url, string temporary, CancellationToken cancellation)
    {
        using var progress = new StepProgress(_terminal);
        var (replay, _, _) = await _point.ReadAsync(parsed, url, progress, null, cancellation);
        BackupCommands.Run(() => replay.Save(temporary, withHistory: true, cancellation));
        return replay.Info;
    }

    private Task<int> RunAsync(Plan plan, Source read, CancellationToken cancellation) =>
        InterruptSource.RunAsync("the export failed", async ended =>
        {
            using var scratch = new ScratchDirectory(Path.GetDirectoryName(plan.Target));
            var (backup, info, others) = await read(scratch.File("backup.rkv"), ended);
            var export = BackupCommands.Run(() => Write(plan, backup, info, scratch.File("snapshot.db"), ended));
            Print(plan, info.Totals, export, others);
            return BackupText.ReportOthers(_terminal, others, "export each with --space");
        }, cancellation);

    private EtcdExport Write(Plan plan, string backup, BackupInfo info, string partial, CancellationToken cancellation)
    {
        using var progress = new StepProgress(_terminal);
        using var source = Backup.OpenAsCurrent(backup, info, $"{partial}.rkv");
        var export = new EtcdExport(source, progress.Until(cancellation)) { RootPassword = plan.RootPassword };
        export.Prepare();
        using (var file = PrivateFile.CreateUnbuffered(partial))
        {
            using var buffered = new BufferedStream(file, 256 * 1024);
            export.WriteTo(buffered);
            buffered.Flush();
            SnapshotFile.AppendHash(file, progress.Until(cancellation));
        }

        DurableFiles.Publish(partial, plan.Target, overwrite: false);
        foreach (var warning in export.Warnings) progress.Report($"warning: {warning}");
        return export;
    }

    private void Print(Plan plan, StateTotals totals, EtcdExport export, List<string> others)
    {
        var bytes = new FileInfo(plan.Target).Length;
        JsonOutput.Print(
            _terminal, plan.Parsed,
            $"{plan.Target}: {export.Keys} keys and {totals.Leases} leases at revision {totals.Revision}, "
            + $"{bytes} bytes",
            json =>
            {
                json.WriteString("file", plan.Target);
                json.WriteNumber("bytes", bytes);
                json.WriteNumber("keys", export.Keys);
                json.WriteNumber("leases", totals.Leases);
                json.WriteNumber("revision", totals.Revision);
                json.WriteStrings("warnings", export.Warnings);
                if (others.Count > 0) json.WriteStrings("otherSpaces", others);
            });
    }
}
