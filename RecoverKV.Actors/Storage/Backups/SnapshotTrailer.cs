using System.Security.Cryptography;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// What follows a backup that is sent as a snapshot to etcd's clients: padding to a multiple of 512 bytes, and then the
/// SHA-256 of everything before it. Those clients accept no other length. SQLite ignores it, as it does the seal.
/// </summary>
internal static class SnapshotTrailer
{
    /// <summary>
    /// The length of the trailer in bytes. A backup consists of whole pages and its seal, so the padding is constant.
    /// </summary>
    public const int Length = PaddingLength + SHA256.HashSizeInBytes;

    private const int PaddingLength = 512 - BackupSeal.Length;

    /// <summary>The zero bytes between the seal and the hash.</summary>
    public static byte[] Padding() => new byte[PaddingLength];

    /// <summary>Whether a file of this length ends with a trailer.</summary>
    public static bool IsPresent(long fileLength) =>
        fileLength % CheckpointFile.PageBytes == BackupSeal.Length + Length;

    /// <summary>Whether a file ends with the SHA-256 of the bytes before it.</summary>
    public static bool Matches(FileStream file)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        file.Position = 0;
        BackupSeal.Read(file, file.Length - SHA256.HashSizeInBytes, hash.AppendData);
        var found = new byte[SHA256.HashSizeInBytes];
        file.ReadExactly(found);
        return found.AsSpan().SequenceEqual(hash.GetHashAndReset());
    }
}
