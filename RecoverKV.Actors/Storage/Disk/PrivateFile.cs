namespace RecoverKV.Actors.Storage;

/// <summary>Files that nobody but their owner may read.</summary>
internal static class PrivateFile
{
    /// <summary>Opens a file for writing. An existing file keeps its permissions.</summary>
    public static StreamWriter Open(string path, FileMode mode) => new(path, Options(mode));

    /// <summary>Creates an empty one. SQLite gives the files beside a database the database's permissions.</summary>
    public static FileStream Create(string path) => new(path, Options(FileMode.CreateNew));

    private static FileStreamOptions Options(FileMode mode)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return options;
    }
}
