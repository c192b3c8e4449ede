using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R11: a source for <see cref="Rescue"/>: a stopped node's data directory, or a retired or quarantined one. It is
/// never modified, because SQLite works on copies. It stays locked until disposal. Not thread-safe.
/// </summary>
internal sealed class RescueSource : IDisposable
{
    private readonly DirectoryLock? _lock;

    private RescueSource(string path, DirectoryLock? taken) => (Path, _lock) = (path, taken);

    /// <summary>The full path of the directory.</summary>
    public string Path { get; }

    /// <summary>Opens and locks the directory.</summary>
    /// <exception cref="BadBackupException">It is not a data directory.</exception>
    /// <exception cref="NodeFailedException">A node uses it.</exception>
    public static RescueSource Open(string path)
    {
        if (!Directory.Exists(path)) throw new BadBackupException($"{path}: no such directory");
        if (!IsDataDirectory(path))
            throw new BadBackupException(
                $"{path} is not a data directory: it contains none of {Identity.FileName}, {JournalFile.Name} "
                + $"and {CheckpointFile.Name}");
        return new RescueSource(path, DirectoryLock.TakeForReading(path));
    }

    /// <summary>Whether the directory directly contains a replica's files.</summary>
    public static bool IsDataDirectory(string path) =>
        new[] { Identity.FileName, JournalFile.Name, CheckpointFile.Name }
            .Any(name => File.Exists(System.IO.Path.Combine(path, name)));

    /// <summary>Recovers as much of the replica as is readable.</summary>
    /// <param name="working">A temporary directory for the copies.</param>
    /// <param name="newest">The newest view that any replica has accepted; null to use this replica's view.</param>
    /// <param name="loaded">Is told how much is in memory, and may throw.</param>
    public RescuedReplica Read(string working, View? newest, Action<MemoryUse>? loaded = null)
    {
        if (Directory.Exists(working)) Directory.Delete(working, recursive: true);
        DurableFiles.CreateDirectory(working);
        try
        {
            var damage = new List<string>();
            var identity = ReadIdentity(damage);
            foreach (var name in new[] { CheckpointFile.Name, JournalFile.Name })
            {
                foreach (var file in new[] { name, name + "-wal", name + "-journal" }.Where(f => File.Exists(In(f))))
                {
                    if (Copy(In(file), System.IO.Path.Combine(working, file)) is { } why)
                        damage.Add($"{file} cannot be read: {why}");
                }
            }

            var reading = new RescueReading(Path, working, identity, In(JournalCount.Name), newest, damage, loaded);
            return reading.Read();
        }
        finally
        {
            Directory.Delete(working, recursive: true);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _lock?.Dispose();

    private Identity? ReadIdentity(List<string> damage)
    {
        if (!File.Exists(In(Identity.FileName)))
        {
            damage.Add($"{Identity.FileName} is missing");
            return null;
        }

        var identity = Identity.Parse(File.ReadAllText(In(Identity.FileName)));
        if (identity is null) damage.Add($"{Identity.FileName} is damaged");
        return identity;
    }

    // Returns the read error, if any. A write error is thrown, because it is not damage of the source.
    private static string? Copy(string from, string to)
    {
        using var source = new FileStream(UnlockedFile.Open(from, FileAccess.Read), FileAccess.Read, bufferSize: 0);
        using var target = PrivateFile.Create(to);
        var buffer = new byte[1024 * 1024];
        while (true)
        {
            int read;
            try
            {
                read = source.Read(buffer);
            }
            catch (IOException e)
            {
                return e.OneLine();
            }

            if (read == 0) return null;
            target.Write(buffer, 0, read);
        }
    }

    private string In(string name) => System.IO.Path.Combine(Path, name);
}
