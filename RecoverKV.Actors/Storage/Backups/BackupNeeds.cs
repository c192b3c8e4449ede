using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage;

/// <summary>What a node needs for the data of a backup, in bytes.</summary>
/// <param name="Memory">What counts against <c>quota.memory</c>.</param>
/// <param name="Disk">The checkpoint, the next one, one that is still being read, and a full journal.</param>
internal readonly record struct BackupNeeds(long Memory, long Disk)
{
    // checkpoint.bytes, log.keep, log-memory, the write-ahead log and the reserve, by default.
    private const long Journal = 512L << 20;

    /// <summary>The <c>memory-limit</c> whose automatic quota the data fills.</summary>
    public long MemoryLimit => MemoryBudget.LimitFor(Memory);

    public static BackupNeeds Of(string path, BackupInfo info)
    {
        using var file = CheckpointFile.Open(path);
        var keyBytes = 0L;
        file.ForEachKey((key, value, fields) => keyBytes += KeyTable.BytesOf(key, value, fields));
        return Of(path, info, keyBytes);
    }

    /// <summary>Runs <see cref="Backup.Verify"/>, and finds the needs in the same pass.</summary>
    public static (BackupInfo Info, BackupNeeds Needs) Verify(string path)
    {
        var keyBytes = 0L;
        var info = Backup.Verify(path, (key, value, fields) => keyBytes += KeyTable.BytesOf(key, value, fields));
        return (info, Of(path, info, keyBytes));
    }

    private static BackupNeeds Of(string path, BackupInfo info, long keyBytes) =>
        new(keyBytes + info.Totals.Leases * LeaseTable.BytesOfLease, 4 * new FileInfo(path).Length + Journal);
}
