namespace RecoverKV.Actors.Storage;

/// <summary>Recognizes a data directory of etcd. A node would serve an empty store there, which its clients would take
/// for the truth.</summary>
internal static class EtcdDirectory
{
    /// <summary>Why a path cannot be used for RecoverKV's data; null unless it is etcd's data directory, the
    /// <c>member</c> directory in it, or its parent, as Debian's <c>/var/lib/etcd</c> is.</summary>
    public static string? Objection(string path)
    {
        if (!Directory.Exists(path)) return null;
        var members = Directory.EnumerateDirectories(path).Prepend(path).Select(one => Path.Combine(one, "member"));
        return members.Prepend(path).FirstOrDefault(IsMember) is { } member
            ? $"{path} holds the data of etcd, which RecoverKV cannot use as it is. Convert a snapshot, or the file of "
                + $"a stopped member, with `recoverkv restore {Path.Combine(member, "snap", "db")} DIR`, and use the "
                + "directories that it creates"
            : null;
    }

    // Only etcd's user may be able to look into `member`.
    private static bool IsMember(string path) => File.Exists(Path.Combine(path, "snap", "db"))
        || Path.GetFileName(path) == "member" && Directory.Exists(path)
        && !File.Exists(Path.Combine(path, Identity.FileName)) && IsUnreadableOrHasWal(path);

    private static bool IsUnreadableOrHasWal(string path)
    {
        try
        {
            return Directory.EnumerateDirectories(path, "wal").Any();
        }
        catch (UnauthorizedAccessException)
        {
            return true;
        }
    }
}
