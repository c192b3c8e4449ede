using RecoverKV.Actors.Storage;
using RecoverKV.Host.Importing;

namespace RecoverKV.Host.Commands;

/// <summary>Backups on standard input and output. SQLite needs a file, so they pass through a temporary directory that
/// only this user can read.</summary>
internal static class BackupStreams
{
    private const string FileName = "backup.rkv";

    /// <summary>Creates a backup, and copies it to standard output once it is complete.</summary>
    /// <param name="terminal">Where it goes.</param>
    /// <param name="create">Writes the backup to the path that it gets.</param>
    /// <returns>The backup and its length in bytes.</returns>
    public static async Task<(BackupInfo Info, long Bytes)> WriteAsync(
        Terminal terminal, Func<string, Task<BackupInfo>> create)
    {
        var directory = CreateDirectory();
        BackupInfo info;
        FileStream file;
        try
        {
            var path = Path.Combine(directory.FullName, FileName);
            info = await create(path);
            file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete);
        }
        finally
        {
            // Before the copy, so that nothing is left if the process is killed while it waits for its reader.
            directory.Delete(recursive: true);
        }

        await using (file)
        {
            await file.CopyToAsync(terminal.Output);
            await terminal.Output.FlushAsync();
            return (info, file.Length);
        }
    }

    /// <summary>Runs an action on the backup that FILE names, which may be standard input, or in etcd's format.
    /// </summary>
    /// <param name="terminal">Has the input, and gets the progress and the warnings.</param>
    /// <param name="name">FILE.</param>
    /// <param name="parent">Where a temporary copy of a file goes; null for $TMPDIR.</param>
    /// <param name="use">Gets the path of the backup, and the file that it was given as.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="UsageException">Standard input is a terminal.</exception>
    /// <exception cref="CommandFailedException">The backup cannot be read, or the action failed.</exception>
    public static async Task ReadAsync(
        Terminal terminal, string name, string? parent, Action<string, FileInfo> use, CancellationToken cancellation)
    {
        var isPiped = name is "-" or "/dev/stdin";
        if (!isPiped && !BackupCommands.Run(() => Backup.IsEtcdDatabase(name)))
        {
            BackupCommands.Run(() => use(name, new FileInfo(name)));
            return;
        }

        if (isPiped && terminal.InputIsTerminal)
            throw new UsageException("standard input is a terminal; pipe a backup into the command, or name a file");
        await InterruptSource.RunAsync("the backup was not read", async ended =>
        {
            using var directory = new ScratchDirectory(isPiped ? null : parent);
            var (given, converted) = (isPiped ? directory.File("input") : name, directory.File(FileName));
            try
            {
                if (isPiped) await SaveAsync(terminal.Input, given, ended);
                BackupCommands.Run(() => use(AsBackup(terminal, given, converted, ended), new FileInfo(given)));
                return ExitCode.Done;
            }
            catch (CommandFailedException e)
            {
                throw new CommandFailedException(e.Message.Replace(converted, given, StringComparison.Ordinal)
                    .Replace(given, isPiped ? "standard input" : name, StringComparison.Ordinal));
            }
        }, cancellation);
    }

    private static string AsBackup(Terminal terminal, string given, string converted, CancellationToken cancellation)
    {
        if (!Backup.IsEtcdDatabase(given)) return given;
        using var progress = new StepProgress(terminal);
        SnapshotCopy.Convert(given, converted, progress.Until(cancellation)).ForEach(progress.Report);
        return converted;
    }

    private static async Task SaveAsync(Stream input, string path, CancellationToken cancellation)
    {
        try
        {
            await using var file = PrivateFile.Create(path);
            await input.CopyToAsync(file, cancellation);
        }
        catch (IOException e)
        {
            throw new CommandFailedException($"cannot copy the backup to {Path.GetTempPath()} ($TMPDIR): {e.Message}");
        }
    }

    /// <summary>Creates a temporary directory for a backup.</summary>
    public static DirectoryInfo CreateDirectory()
    {
        try
        {
            return Directory.CreateTempSubdirectory("recoverkv-backup-");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(
                $"the backup needs a temporary file, but {Path.GetTempPath()} cannot be written; set TMPDIR");
        }
    }
}
