using System.Globalization;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// Restricts a data directory to one node. The operating system releases the lock when the process ends, even in a
/// crash.
/// </summary>
internal sealed class DirectoryLock : IDisposable
{
    private readonly FileStream _file;

    // Whether the lock takes effect. Some file systems silently ignore locks.
    private readonly bool _isSeen;

    private DirectoryLock(FileStream file) =>
        (_file, _isSeen) = (file, Obstacle(file.Name) is { } obstacle && DurableFiles.IsHeld(obstacle));

    /// <summary>
    /// False if the lock file at this path is unlocked, which means that the directory was replaced, for example by a
    /// copy. Always true on a file system that ignores locks.
    /// </summary>
    public bool IsInPlace => !_isSeen || Obstacle(_file.Name) is not null;

    /// <summary>Returns a lock on the directory that is now at this path.</summary>
    /// <exception cref="NodeFailedException">Another node holds the lock.</exception>
    public DirectoryLock Renew()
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
    public static DirectoryLock Take(string directory)
    {
        var file = Open(directory, FileMode.OpenOrCreate, FileAccess.ReadWrite);
        try
        {
            File.WriteAllText(PidFile(directory), Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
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

        return new DirectoryLock(file);
    }

    /// <summary>Locks a directory without modifying it; null if no node has ever used it.</summary>
    /// <exception cref="NodeFailedException">A node holds the lock.</exception>
    public static DirectoryLock? TakeForReading(string directory) =>
        File.Exists(LockFile(directory)) ? new DirectoryLock(Open(directory, FileMode.Open, FileAccess.Read)) : null;

    public void Dispose() => _file.Dispose();

    private static string LockFile(string directory) => Path.Combine(directory, "lock");

    // The process id is in a separate file, because other processes cannot read the locked one.
    private static string PidFile(string directory) => Path.Combine(directory, "pid");

    private static FileStream Open(string directory, FileMode mode, FileAccess access)
    {
        try
        {
            return new FileStream(LockFile(directory), mode, access, FileShare.None);
        }
        catch (IOException e) when (DurableFiles.IsHeld(e))
        {
            throw new NodeFailedException($"The data directory {directory} is in use by {Holder(directory)}.", e);
        }
    }

    private static string Holder(string directory)
    {
        try
        {
            return File.ReadAllText(PidFile(directory)) is { Length: > 0 } pid ? $"pid {pid}" : "another process";
        }
        catch (IOException)
        {
            return "another process";
        }
    }
}
