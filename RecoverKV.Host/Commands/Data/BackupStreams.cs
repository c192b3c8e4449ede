using RecoverKV.Actors.Storage;
using RecoverKV.Server.Backups;
using RecoverKV.Server.Importing;

namespace RecoverKV.Host.Commands;

/// <summary>Backups on standard input and output. A backup is used only when it is complete, so it passes through a
/// temporary directory that only this user can read.</summary>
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

    /// <summary>Runs an action on the backup that FILE names, which may be a pipe, compressed, or in etcd's format.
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
        var isInput = name is "-" or "/dev/stdin";
        var isPiped = isInput || BackupCommands.Run(() => BackupInput.IsPipe(name));
        if (!isPiped && BackupCommands.Run(() => IsPlainBackup(name)))
        {
            BackupCommands.Run(() => use(name, new FileInfo(name)));
            return;
        }

        if (isInput && terminal.InputIsTerminal)
            throw new UsageException("standard input is a terminal; pipe a backup into the command, or name a file");
        await InterruptSource.RunAsync("the backup was not read", async ended =>
        {
            using var directory = new ScratchDirectory(isPiped ? null : parent);
            var (given, expanded) = (isPiped ? directory.File("input") : name, directory.File("expanded"));
            var converted = directory.File(FileName);
            try
            {
                if (isPiped) await SaveAsync(isInput ? terminal.Input : null, name, given, ended);
                var isCompressed = BackupInput.IsCompressed(EtcdDatabase.StartOf(given));
                // Without this switch, a truncated gzip file ends silently.
                AppContext.SetSwitch("System.IO.Compression.UseStrictValidation", true);
                if (isCompressed) await BackupInput.ExpandAsync(given, expanded, ended);
                use(AsBackup(terminal, isCompressed ? expanded : given, converted, ended), new FileInfo(given));
                return ExitCode.Done;
            }
            catch (Exception e) when (e is CommandFailedException || BackupCommands.IsOfAFile(e))
            {
                throw new CommandFailedException(e.Message.Replace(converted, given, StringComparison.Ordinal)
                    .Replace(expanded, given, StringComparison.Ordinal)
                    .Replace(given, isInput ? "standard input" : name, StringComparison.Ordinal));
            }
        }, cancellation);
    }

    /// <summary>Reads and verifies a backup. A copy that this needs is kept as <paramref name="temporary"/>.</summary>
    public static async Task<(string Path, BackupInfo Info)> VerifyAsync(
        Terminal terminal, string name, string? parent, string temporary, CancellationToken cancellation)
    {
        (string Path, BackupInfo Info) found = default;
        await ReadAsync(terminal, name, parent, (path, _) =>
        {
            found = (path, Backup.Verify(path));
            if (path != name) File.Move(path, found.Path = temporary);
        }, cancellation);
        return found;
    }

    // Any other file than these gets the error of a damaged backup.
    private static bool IsPlainBackup(string path)
    {
        var start = EtcdDatabase.StartOf(path);
        if (BackupInput.IsCompressed(start)) return false;
        BackupInput.RefuseOtherFormats(path, start);
        return !EtcdDatabase.Begins(start);
    }

    private static string AsBackup(Terminal terminal, string given, string converted, CancellationToken cancellation)
    {
        var start = EtcdDatabase.StartOf(given);
        BackupInput.RefuseOtherFormats(given, start);
        if (!EtcdDatabase.Begins(start)) return given;
        using var progress = new StepProgress(terminal);
        SnapshotCopy.Convert(given, converted, progress.Until(cancellation)).ForEach(progress.Report);
        return converted;
    }

    private static async Task SaveAsync(Stream? input, string name, string path, CancellationToken cancellation)
    {
        // Opening a named pipe waits for its writer.
        await using var pipe =
            input is null ? await Task.Run(() => File.OpenRead(name), cancellation).WaitAsync(cancellation) : null;
        try
        {
            await BackupInput.SaveAsync(input ?? pipe!, path, long.MaxValue, cancellation);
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
