using System.Security.Cryptography;
using RecoverKV.Actors.Storage;
using RecoverKV.Actors.Storage.Checkpoints;
using RecoverKV.Actors.Storage.Checkpoints.Sqlite;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>Reports a step and the share of it that is done. It may throw to end the work.</summary>
internal delegate void StepReport(string step, double share);

/// <summary>
/// A file in etcd's format: a <see cref="Bolt"/> database, followed by its SHA-256 unless it is a member's own file. In
/// a snapshot from a node, a <see cref="SnapshotBackup"/> lies between the two. It is outside the database's pages, so
/// etcd neither counts it nor passes it on to later snapshots, where it would be stale.
/// </summary>
internal sealed class SnapshotFile
{
    private const int HashBytes = SHA256.HashSizeInBytes, Sector = PartFormat.Sector;
    private const string Hashing = "computing the checksum";

    private readonly FileStream _file;

    /// <summary>Checks the length and the hash.</summary>
    /// <exception cref="FormatException">The file is damaged.</exception>
    private SnapshotFile(FileStream file, StepReport report)
    {
        (_file, Database, HasHash) = (file, new BoltReader(file), file.Length % Sector == HashBytes);
        if (!HasHash && (file.Length % Sector != 0 || IsFromRecoverKv))
            throw new FormatException("it is cut off, or has extra bytes at its end");
        if (HasHash && !FileHash.EndsWithSha256(file.SafeFileHandle, share => report(Hashing, share)))
            throw new FormatException("checksum mismatch");
    }

    public BoltReader Database { get; }

    public bool HasHash { get; }

    private bool IsFromRecoverKv => Database.Meta.Transaction == BoltWriter.Transaction;

    /// <summary>Opens and checks a file, and runs a function on it.</summary>
    /// <exception cref="BadBackupException">The file is damaged, or the function has found it to be.</exception>
    public static T Read<T>(string path, StepReport report, Func<SnapshotFile, T> read)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0);
        try
        {
            return read(new SnapshotFile(file, report));
        }
        catch (Exception e) when (e is FormatException or Google.Protobuf.InvalidProtocolBufferException)
        {
            throw new BadBackupException($"{path} is damaged: {e.Message}", e);
        }
    }

    /// <summary>Makes a snapshot of a database.</summary>
    public static void AppendHash(FileStream file, StepReport report)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var (length, done) = (file.Length, 0L);
        FileHash.Read(file.SafeFileHandle, 0, length, bytes =>
        {
            hash.AppendData(bytes);
            report(Hashing, (double)(done += bytes.Length) / length);
        });
        file.Write(hash.GetHashAndReset());
    }

    /// <summary>Writes the backup in a node's snapshot to a new file. Returns false if there is none.</summary>
    public bool TryExtractBackup(string path)
    {
        // Up to 0.7.0, a whole backup followed the database.
        var length = _file.Length - Database.Length - BackupSeal.SnapshotTrailer;
        if (!IsFromRecoverKv || length <= 0) return false;
        using var file = PrivateFile.Create(path);
        using var backup = new BufferedStream(file, 256 * 1024);
        if (!SnapshotBackup.TryRebuild(_file.SafeFileHandle, Database.Length, backup))
            FileHash.Read(_file.SafeFileHandle, Database.Length, length, backup.Write);
        return true;
    }
}
