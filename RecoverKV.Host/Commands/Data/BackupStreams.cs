using RecoverKV.Actors.Storage;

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

    /// <summary>Runs an action on the path of the backup that FILE names, which may be standard input.</summary>
    /// <exception cref="UsageException">Standard input is a terminal.</exception>
    /// <exception cref="CommandFailedException">The backup cannot be read, or the action failed.</exception>
    public static async Task ReadAsync(
        Terminal terminal, string name, Action<string> use, CancellationToken cancellation)
    {
        if (name is not ("-" or "/dev/stdin"))
        {
            BackupCommands.Run(() => use(name));
            return;
        }

        if (terminal.InputIsTerminal)
            throw new UsageException("standard input is a terminal; pipe a backup into the command, or name a file");
        await InterruptSource.RunAsync("the backup was not read", async ended =>
        {
            var directory = CreateDirectory();
            var path = Path.Combine(directory.FullName, FileName);
            try
            {
                await SaveAsync(terminal.Input, path, ended);
                BackupCommands.Run(() => use(path));
                return ExitCode.Done;
            }
            catch (CommandFailedException e)
            {
                throw new CommandFailedException(e.Message.Replace(path, "standard input", StringComparison.Ordinal));
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        }, cancellation);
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
                $"a streamed backup needs a temporary file, but {Path.GetTempPath()} cannot be written; set TMPDIR");
        }
    }
}
