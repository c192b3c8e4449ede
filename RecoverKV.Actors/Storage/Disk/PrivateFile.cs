namespace RecoverKV.Actors.Storage;

/// <summary>Files that nobody but their owner may read.</summary>
internal static class PrivateFile
{
    /// <summary>Opens a file for writing. A new file is private, but an existing one keeps its permissions.</summary>
    public static StreamWriter Open(string path, FileMode mode) => new(path, Options(mode));

    /// <summary>
    /// Creates an empty private file. SQLite gives a database's auxiliary files the same permissions.
    /// </summary>
    public static FileStream Create(string path) => new(path, Options(FileMode.CreateNew));

    /// <summary>Creates an empty private file for reads and writes at any position.</summary>
    public static FileStream CreateUnbuffered(string path)
    {
        var options = Options(FileMode.CreateNew);
        (options.Access, options.Share, options.BufferSize) = (FileAccess.ReadWrite, FileShare.Delete, 0);
        return new FileStream(path, options);
    }

    private static FileStreamOptions Options(FileMode mode)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return options;
    }
}
