using System.Buffers.Binary;
using System.IO.Hashing;
using RecoverKV.Actors.Storage.Disk;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// A checksum of a whole backup, appended to the file and ignored by SQLite. It also covers the bytes of pages that no
/// record's checksum covers.
/// </summary>
internal static class BackupSeal
{
    /// <summary>The length of the seal in bytes.</summary>
    public const int Length = 16;

    private static ReadOnlySpan<byte> Mark => "rkv-seal"u8;

    /// <summary>Appends the seal and syncs the file. There must be no other writer.</summary>
    public static void Put(string path)
    {
        using var file = new FileStream(
            UnlockedFile.Open(path, FileAccess.ReadWrite), FileAccess.ReadWrite, bufferSize: 0);
        var seal = Of(file, file.Length);
        file.Write(seal);
        FileSync.Flush(file.SafeFileHandle, path);
    }

    /// <summary>
    /// Whether the file has a matching seal. A <see cref="SnapshotTrailer"/> after it is checked too.
    /// </summary>
    public static bool IsWhole(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        if (file.Length < Length) return false;
        var trailer = SnapshotTrailer.IsPresent(file.Length) ? SnapshotTrailer.Length : 0;
        var expected = Of(file, file.Length - trailer - Length);
        var found = new byte[Length];
        file.ReadExactly(found);
        return found.AsSpan().SequenceEqual(expected) && (trailer == 0 || SnapshotTrailer.Matches(file));
    }

    /// <summary>Passes the given number of bytes of a file to a hash function.</summary>
    public static void Read(FileStream file, long length, Action<ReadOnlySpan<byte>> append)
    {
        var buffer = new byte[64 * 1024];
        while (length > 0)
        {
            var read = file.Read(buffer, 0, (int)Math.Min(buffer.Length, length));
            if (read == 0) throw new EndOfStreamException($"{file.Name} was truncated while it was being read");
            append(buffer.AsSpan(0, read));
            length -= read;
        }
    }

    // Computes the seal of the first length bytes, and leaves the stream positioned after them.
    private static byte[] Of(FileStream file, long length)
    {
        var hash = new XxHash3();
        Read(file, length, hash.Append);
        var seal = new byte[Length];
        Mark.CopyTo(seal);
        BinaryPrimitives.WriteUInt64LittleEndian(seal.AsSpan(Mark.Length), hash.GetCurrentHashAsUInt64());
        return seal;
    }
}
