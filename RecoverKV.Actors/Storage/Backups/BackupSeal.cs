using System.Buffers.Binary;
using System.IO.Hashing;

namespace RecoverKV.Actors.Storage;

/// <summary>The end of a backup, which SQLite takes no notice of: a checksum of all that is before it. Records have
/// their own, but pages have bytes that nothing else looks at.</summary>
internal static class BackupSeal
{
    private const int Length = 16;

    private static ReadOnlySpan<byte> Mark => "rkv-seal"u8;

    /// <summary>Seals a file that nobody writes to. On disk when this returns.</summary>
    public static void Put(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var seal = Of(file, file.Length);
        file.Write(seal);
        FileSync.Flush(file);
    }

    /// <summary>Whether a file has its seal, and is as it was sealed.</summary>
    public static bool IsWhole(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        if (file.Length < Length) return false;
        var expected = Of(file, file.Length - Length);
        var found = new byte[Length];
        file.ReadExactly(found);
        return found.AsSpan().SequenceEqual(expected);
    }

    // Of the first so many bytes; the file is behind them then.
    private static byte[] Of(FileStream file, long length)
    {
        var (hash, buffer) = (new XxHash3(), new byte[64 * 1024]);
        while (length > 0)
        {
            var read = file.Read(buffer, 0, (int)Math.Min(buffer.Length, length));
            if (read == 0) throw new EndOfStreamException($"{file.Name} was truncated while it was being read");
            hash.Append(buffer.AsSpan(0, read));
            length -= read;
        }

        var seal = new byte[Length];
        Mark.CopyTo(seal);
        BinaryPrimitives.WriteUInt64LittleEndian(seal.AsSpan(Mark.Length), hash.GetCurrentHashAsUInt64());
        return seal;
    }
}
