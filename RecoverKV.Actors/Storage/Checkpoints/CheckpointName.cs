namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>R10: moves a complete and durable checkpoint into the place of the one before.</summary>
internal static class CheckpointName
{
    private const string Replaced = ".replaced-";

    /// <summary>Renames the new file. That is durable once the directory has been synced.</summary>
    public static void Give(string draft, string path)
    {
        // Windows renames a file that a reader has open, but does not overwrite it.
        if (OperatingSystem.IsWindows() && File.Exists(path))
            DurableFiles.WhenClosed(() => File.Move(path, $"{path}{Replaced}{Guid.NewGuid():N}"));
        try
        {
            DurableFiles.WhenClosed(() => File.Move(draft, path, overwrite: true));
        }
        finally
        {
            Recover(path);
        }
    }

    /// <summary>Completes or undoes an interrupted <see cref="Give"/>.</summary>
    public static void Recover(string path)
    {
        if (!OperatingSystem.IsWindows()) return;
        foreach (var file in new DirectoryInfo(Path.GetDirectoryName(path)!)
            .GetFiles($"{Path.GetFileName(path)}{Replaced}*").OrderByDescending(file => file.LastWriteTimeUtc))
        {
            try
            {
                if (File.Exists(path)) file.Delete();
                else file.MoveTo(path);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException && File.Exists(path))
            {
                // It is deleted already, and keeps its name until its last reader has closed it.
            }
        }
    }

    /// <summary>Makes the name durable. The write-ahead log of an earlier format is needed until then.</summary>
    public static void Sync(string path)
    {
        DurableFiles.FlushDirectory(Path.GetDirectoryName(path)!);
        foreach (var file in JournalFile.Files(path).Where(file => file != path))
            DurableFiles.WhenClosed(() => File.Delete(file));
    }
}
