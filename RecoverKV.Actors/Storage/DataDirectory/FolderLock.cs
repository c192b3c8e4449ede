using System.Globalization;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Restricts a data directory to one node. The operating system releases the lock when the process exits.
/// </summary>
internal sealed class FolderLock : IDisposable
{
    private readonly FileStream _file;

    // Some file systems silently ignore locks.
    private readonly bool _isSeen;

    private FolderLock(FileStream file) =>
        (_file, _isSeen) = (file, Obstacle(file.Name) is { } obstacle && DurableFiles.IsHeld(obstacle));

    /// <summary>False if the directory was replaced, for example by a copy. Its lock file is then unlocked.</summary>
    public bool IsInPlace => !_isSeen || Obstacle(_file.Name) is not null;

    /// <summary>Returns a lock on the directory that is now at this path.</summary>
    /// <exception cref="NodeFailedException">Another node holds the lock.</exception>
    public FolderLock Renew()
    {
        if (_isSeen && File.Exists(_file.Name) && IsInPlace) return this;
        Dispose();
        return Take(Path.GetDirectoryName(_file.Name)!);
    }

    // The error from trying to take the lock; null if it is free.
    private static IOException? Obstacle(string file)
    {
        try
        {
            using var other = new FileStream(file, FileMode.Open, FileAccess.Read, FileShare.None);
            return null;
        }
        catch (IOException e)
        {
            return e;
        }
    }

    /// <exception cref="NodeFailedException">Another node holds the lock.</exception>
    public static FolderLock Take(string folder)
    {
        var file = Open(folder, FileMode.OpenOrCreate, FileAccess.ReadWrite);
        try
        {
            File.WriteAllText(PidFile(folder), Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
        }
        catch (IOException)
        {
            // The disk is full. The lock is still held, and only the process id is not recorded.
        }
        catch
        {
            file.Dispose();
            throw;
        }

        return new FolderLock(file);
    }

    /// <summary>Locks a directory without modifying it; null if no node has ever used it.</summary>
    /// <exception cref="NodeFailedException">A node holds the lock.</exception>
    public static FolderLock? TakeForReading(string folder) =>
        File.Exists(LockFile(folder)) ? new FolderLock(Open(folder, FileMode.Open, FileAccess.Read)) : null;

    public void Dispose() => _file.Dispose();

    private static string LockFile(string folder) => Path.Combine(folder, "lock");

    // The process id is in a separate file, because other processes cannot read the locked one.
    private static string PidFile(string folder) => Path.Combine(folder, "pid");

    private static FileStream Open(string folder, FileMode mode, FileAccess access)
    {
        try
        {
            return new FileStream(LockFile(folder), mode, access, FileShare.None);
        }
        catch (IOException e) when (DurableFiles.IsHeld(e))
        {
            throw new NodeFailedException($"The data directory {folder} is in use by {Holder(folder)}.", e);
        }
    }

    private static string Holder(string folder)
    {
        try
        {
            return File.ReadAllText(PidFile(folder)) is { Length: > 0 } pid ? $"pid {pid}" : "another process";
        }
        catch (IOException)
        {
            return "another process";
        }
    }
}
