using System.Buffers.Binary;
using System.IO.Hashing;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage.Checkpoints.Sqlite;

/// <summary>The checksum that follows the pages of a backup. In a snapshot for etcd's clients, padding and a SHA-256
/// follow that.</summary>
internal static class BackupSeal
{
    private const int PageBytes = 8192, Length = 16;

    /// <summary>The length of the padding and the hash.</summary>
    public const int SnapshotTrailer = PartFormat.Sector - Length + 32;

    public static bool IsWhole(string path)
    {
        using var file = UnlockedFile.Open(path, FileAccess.Read);
        var length = RandomAccess.GetLength(file);
        var isSnapshot = length % PageBytes == Length + SnapshotTrailer;
        var (pages, hash) = (length - Length - (isSnapshot ? SnapshotTrailer : 0), new XxHash3());
        FileHash.Read(file, 0, pages, hash.Append);
        Span<byte> seal = stackalloc byte[Length];
        PartFormat.Read(file, pages, seal);
        return seal.StartsWith("rkv-seal"u8)
            && BinaryPrimitives.ReadUInt64LittleEndian(seal[8..]) == hash.GetCurrentHashAsUInt64()
            && (!isSnapshot || FileHash.EndsWithSha256(file));
    }
}
