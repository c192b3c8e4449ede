using System.Text;

namespace RecoverKV.Actors.Storage;

/// <summary>File operations whose effect survives a power loss once they return.</summary>
internal static class DurableFiles
{
    /// <summary>Creates or replaces a small file atomically.</summary>
    public static void Write(string path, string text) => Write(path, Encoding.UTF8.GetBytes(text));

    /// <summary>Creates or replaces a small binary file atomically.</summary>
    public static void Write(string path, byte[] content)
    {
        var temporary = path + ".new";
        using (var file = new FileStream(temporary, FileMode.Create, FileAccess.Write, FileShare.None))
        {
            file.Write(content);
            FileSync.Flush(file);
        }

        Move(temporary, path);
    }

    /// <summary>Whether an operation failed because the disk, or a quota, is full: it may succeed later.</summary>
    public static bool IsFull(Exception e) =>
        e is IOException
        && (OperatingSystem.IsWindows() ? e.HResult is DiskFull or HandleDiskFull
            : e.HResult == NoSpace || e.HResult == (OperatingSystem.IsMacOS() ? QuotaOfMac : Quota));

    /// <summary>Whether a read failed because of a bad sector or a damaged file system.</summary>
    public static bool IsUnreadable(Exception e) => e is IOException and not SyncFailedException
        && (e.HResult is IoError or CrcError || OperatingSystem.IsLinux() && e.HResult is BadMessage or Unclean);

    /// <summary>Whether opening a file failed because it is locked exclusively.</summary>
    public static bool IsHeld(IOException e) =>
        OperatingSystem.IsWindows() ? e.HResult == SharingViolation : e.HResult is WouldBlock or WouldBlockOfMac;

    private const int WouldBlock = 11, WouldBlockOfMac = 35, SharingViolation = unchecked((int)0x80070020);
    private const int NoSpace = 28, Quota = 122, QuotaOfMac = 69, Denied = unchecked((int)0x80070005);
    private const int IoError = 5, BadMessage = 74, Unclean = 117, CrcError = unchecked((int)0x80070017);
    private const int DiskFull = unchecked((int)0x80070070), HandleDiskFull = unchecked((int)0x80070027);

    /// <summary>Renames or deletes files. Windows refuses that while one is open, so a read that is still in flight, or
    /// a virus scanner, gets two seconds to finish.</summary>
    public static void WhenClosed(Action change)
    {
        for (var retries = OperatingSystem.IsWindows() ? 40 : 0; ; retries--)
        {
            try
            {
                change();
                return;
            }
            catch (Exception e)
                when (retries > 0 && (e is UnauthorizedAccessException || e.HResult is SharingViolation or Denied))
            {
                Thread.Sleep(50);
            }
        }
    }

    /// <summary>Renames a file within one file system, replacing any existing target.</summary>
    public static void Move(string from, string to)
    {
        WhenClosed(() => File.Move(from, to, overwrite: true));
        FlushDirectory(Path.GetDirectoryName(to)!);
        if (Path.GetDirectoryName(from) != Path.GetDirectoryName(to)) FlushDirectory(Path.GetDirectoryName(from)!);
    }

    /// <summary>Syncs a complete file that is no longer open, and then gives it its final name. If the file cannot be
    /// synced, it is deleted, and an existing file with the final name stays as it is.</summary>
    public static void Publish(string draft, string path, bool overwrite = true)
    {
        try
        {
            FileSync.Flush(draft);
        }
        catch (IOException)
        {
            File.Delete(draft);
            throw;
        }

        WhenClosed(() => File.Move(draft, path, overwrite));
        FlushDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>Creates a directory and its missing parents.</summary>
    public static void CreateDirectory(string path)
    {
        if (Directory.Exists(path)) return;
        var parent = Path.GetDirectoryName(path);
        if (parent is not null) CreateDirectory(parent);
        Directory.CreateDirectory(path);
        if (parent is not null) FlushDirectory(parent);
    }

    /// <summary>The topmost missing directory on a path; null if the path exists.</summary>
    public static string? FirstMissing(string path)
    {
        if (Directory.Exists(path)) return null;
        return Path.GetDirectoryName(path) is { } parent ? FirstMissing(parent) ?? path : path;
    }

    /// <summary>Deletes a directory and its parents, as long as they are empty.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="first">The topmost directory that may be deleted; null to delete none.</param>
    public static void DeleteEmpty(string path, string? first)
    {
        for (var directory = path; first is not null && directory.Length >= first.Length;
            directory = Path.GetDirectoryName(directory)!)
        {
            if (!Directory.Exists(directory)) continue;
            if (Directory.EnumerateFileSystemEntries(directory).Any()) return;
            Directory.Delete(directory);
        }
    }

    /// <inheritdoc cref="FileSync.FlushDirectory"/>
    public static void FlushDirectory(string path) => FileSync.FlushDirectory(path);
}
