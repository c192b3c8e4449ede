namespace RecoverKV.Chaos.CrashPoints;

/// <summary>What a data folder must not have when nothing is under way.</summary>
internal static class LeftBehind
{
    private static readonly HashSet<string> Known =
    [
        "identity", "journal.db", "journal.db-wal", "journal.count", "store.db", "lock", "pid", "reserve", "history",
        "changes.index",
    ];

    /// <summary>The first thing that does not belong there; null if there is none.</summary>
    public static string? In(string folder) =>
        Directory.EnumerateFileSystemEntries(folder, "*", SearchOption.AllDirectories)
            .FirstOrDefault(f => !Known.Contains(Path.GetFileName(f)) && Path.GetExtension(f) != ".changes");

    /// <summary>Bytes of all files, except the history files, which have a limit of their own.</summary>
    public static long Size(string folder) => new DirectoryInfo(folder).EnumerateFiles().Sum(f => f.Length);
}
