using System.Security.Cryptography;
using RecoverKV.Actors.Storage;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>Reports a step and the share of it that is done. It may throw to end the work.</summary>
internal delegate void StepReport(string step, double share);

/// <summary>
/// A file in etcd's format: a <see cref="Bolt"/> database, followed by its SHA-256 unless it is a member's own file. In
/// a snapshot from a node, a backup lies between the two. It is outside the database's pages, so etcd neither counts it
/// nor passes it on to later snapshots, where it would be stale.
/// </summary>
internal sealed class SnapshotFile
{
    private const int HashBytes = SHA256.HashSizeInBytes, Sector = 512;

    private readonly FileStream _file;

    /// <summary>Checks the length and the hash.</summary>
    /// <exception cref="FormatException">The file is damaged.</exception>
    private SnapshotFile(FileStream file, StepReport report)
    {
        (_file, Database, HasHash) = (file, new BoltReader(file), file.Length % Sector == HashBytes);
        if (!HasHash && (file.Length % Sector != 0 || IsFromRecoverKv))
            throw new FormatException("it is cut off, or has extra bytes at its end");
        if (!HasHash) return;
        var expected = new byte[HashBytes];
        Database.Read(file.Length - HashBytes, expected);
        if (!Hash(file, file.Length - HashBytes, report).AsSpan().SequenceEqual(expected))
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
    public static void AppendHash(FileStream file, StepReport report) => file.Write(Hash(file, file.Length, report));

    /// <summary>Copies the backup in a node's snapshot to a new file. Returns false if there is none.</summary>
    public bool TryExtractBackup(string path)
    {
        var length = _file.Length - Database.Length - SnapshotTrailer.Length;
        if (!IsFromRecoverKv || length <= 0) return false;
        using var backup = PrivateFile.Create(path);
        _file.Position = Database.Length;
        BackupSeal.Read(_file, length, backup.Write);
        return true;
    }

    private static byte[] Hash(FileStream file, long length, StepReport report)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        file.Position = 0;
        BackupSeal.Read(file, length, bytes =>
        {
            hash.AppendData(bytes);
            report("computing the checksum", (double)file.Position / length);
        });
        return hash.GetHashAndReset();
    }
}
