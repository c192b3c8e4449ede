using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace RecoverKV.Actors.Storage.Disk;

/// <summary>Checksums of whole files.</summary>
internal static class FileHash
{
    /// <summary>Passes a range of a file to a hash function, or to another consumer.</summary>
    public static void Read(
        SafeFileHandle file, long offset, long length, Action<ReadOnlySpan<byte>> append, byte[]? buffer = null)
    {
        buffer ??= new byte[64 * 1024];
        for (var end = offset + length; offset < end;)
        {
            var read = RandomAccess.Read(file, buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - offset)), offset);
            if (read == 0) throw new EndOfStreamException("the file was truncated while it was being read");
            append(buffer.AsSpan(0, read));
            offset += read;
        }
    }

    /// <summary>Whether a file ends with the SHA-256 of the bytes before it.</summary>
    /// <param name="file">The file.</param>
    /// <param name="report">Gets the share that is done, and may throw.</param>
    public static bool EndsWithSha256(SafeFileHandle file, Action<double>? report = null)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var (length, done) = (RandomAccess.GetLength(file) - SHA256.HashSizeInBytes, 0L);
        Read(file, 0, length, bytes =>
        {
            hash.AppendData(bytes);
            report?.Invoke((double)(done += bytes.Length) / length);
        });
        var found = new byte[SHA256.HashSizeInBytes];
        return RandomAccess.Read(file, found, length) == found.Length && found.SequenceEqual(hash.GetHashAndReset());
    }
}
