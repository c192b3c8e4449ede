using System.IO.Enumeration;

namespace RecoverKV.Actors;

/// <summary>Walks a directory that may be the mount point of a volume. The file system's <c>lost+found</c> there is not
/// part of the contents, and usually only root can read it.</summary>
internal static class DirectoryContents
{
    /// <summary>The subdirectory of a data directory with the replicas of all spaces but the default one.</summary>
    public const string Spaces = "spaces";

    /// <summary>The subdirectory of a data directory with the history files.</summary>
    public const string History = "history";

    private const string LostAndFound = "lost+found";

    private static readonly EnumerationOptions Readable =
        new() { RecurseSubdirectories = true, IgnoreInaccessible = true };

    /// <summary>The files and directories in it; none if it does not exist.</summary>
    public static IEnumerable<FileSystemInfo> Of(string path) => Directory.Exists(path)
        ? new DirectoryInfo(path).EnumerateFileSystemInfos().Where(entry => entry.Name != LostAndFound)
        : [];

    /// <summary>The files in it and in all readable directories below it.</summary>
    public static IEnumerable<FileInfo> AllFiles(string path) =>
        new FileSystemEnumerable<FileInfo>(path, static (ref entry) => (FileInfo)entry.ToFileSystemInfo(), Readable)
        {
            ShouldIncludePredicate = static (ref entry) => !entry.IsDirectory,
            // Key spaces have their own quotas, and history files give way.
            ShouldRecursePredicate = static (ref entry) => entry.FileName is not (Spaces or History),
        };

    /// <summary>Deletes it, or only its contents if it has a <c>lost+found</c>.</summary>
    public static void Delete(string path)
    {
        if (!Directory.Exists(Path.Combine(path, LostAndFound)))
        {
            Directory.Delete(path, recursive: true);
            return;
        }

        foreach (var entry in Of(path).ToList())
        {
            if (entry is DirectoryInfo directory) directory.Delete(recursive: true);
            else entry.Delete();
        }
    }
}
