using System.IO.Compression;
using System.IO.Hashing;
using RecoverKV.Actors.Storage;
using RecoverKV.Client;

namespace RecoverKV.Server.Backups;

/// <summary>Turns a pipe, a gzip file or a zip file into the plain file of a backup or a snapshot.</summary>
internal static class BackupInput
{
    // A database with many free pages compresses well, but a small file must not fill the disk. A file that expands
    // beyond both limits can be decompressed into a pipe.
    private const long MaxRatio = 200, AlwaysAllowed = 1L << 30;

    private const int TarMagicAt = 257;

    /// <summary>Whether it is a named pipe, a descriptor such as /dev/fd/63, or a device. These have no length, and
    /// can be opened only once.</summary>
    public static bool IsPipe(string path) => File.Exists(path)
        && (File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path))
            is not FileInfo { Exists: true, Length: > 0 };

    public static bool IsCompressed(byte[] start) => start is [0x1F, 0x8B, ..] or [(byte)'P', (byte)'K', 3, 4, ..];

    /// <summary>Fails for the formats that are recognized, but not read.</summary>
    public static void RefuseOtherFormats(string path, byte[] start)
    {
        if (EtcdDatabase.BeginsAsSqlite(start) || EtcdDatabase.Begins(start)) return;
        if (start.Length > TarMagicAt && start.AsSpan(TarMagicAt).StartsWith("ustar"u8))
            throw new BadBackupException($"{path} is a tar archive; extract the file, or pipe it from `tar -xO`");
        var program = start switch
        {
            [0x28, 0xB5, 0x2F, 0xFD, ..] => "zstd",
            [0xFD, (byte)'7', (byte)'z', (byte)'X', (byte)'Z', ..] => "xz",
            [(byte)'B', (byte)'Z', (byte)'h', ..] => "bzip2",
            [0x1F, 0x8B, ..] => "gzip",
            _ => null,
        };
        if (program is not null)
            throw new BadBackupException($"{path} is compressed with {program}; pipe it from `{program} -dc`");
    }

    /// <summary>Copies a stream to a new file, and returns its CRC-32. It stops early if the start is of no known
    /// format, because the stream may be endless.</summary>
    /// <exception cref="InvalidDataException">The stream has more than <paramref name="limit"/> bytes.</exception>
    public static async Task<uint?> SaveAsync(Stream input, string path, long limit, CancellationToken cancellation)
    {
        var (buffer, crc) = (new byte[EtcdDatabase.StartBytes], new Crc32());
        await using var file = PrivateFile.Create(path);
        for (long total = 0, read; (read = await FillAsync()) > 0;)
        {
            if ((total += read) > limit)
                throw new InvalidDataException(
                    $"it expands to more than {limit} bytes, the limit for its size; decompress it first");
            crc.Append(buffer.AsSpan(0, (int)read));
            await file.WriteAsync(buffer.AsMemory(0, (int)read), cancellation);
            if (total == read && !IsCompressed(buffer) && !EtcdDatabase.BeginsAsSqlite(buffer)
                && !EtcdDatabase.Begins(buffer))
                return null;
        }

        return crc.GetCurrentHashAsUInt32();

        // A read of a pipe cannot be cancelled.
        Task<int> FillAsync() => input.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellation)
            .AsTask().WaitAsync(cancellation);
    }

    /// <summary>Writes the contents of a file that <see cref="IsCompressed"/> to a new file. It notices a truncated
    /// gzip file only if the program has set the process-wide switch <c>UseStrictValidation</c>.</summary>
    /// <exception cref="BadBackupException">It is damaged or too large, or is a zip file with several files.
    /// </exception>
    public static async Task ExpandAsync(string compressed, string path, CancellationToken cancellation)
    {
        await using var file = File.OpenRead(compressed);
        var (limit, isZip) = (Math.Max(AlwaysAllowed, MaxRatio * file.Length), file.ReadByte() == 'P');
        file.Position = 0;
        try
        {
            if (isZip)
            {
                await UnzipAsync(file, path, limit, cancellation);
                return;
            }

            await using var gzip = new GZipStream(file, CompressionMode.Decompress);
            await SaveAsync(gzip, path, limit, cancellation);
        }
        catch (InvalidDataException e)
        {
            throw new BadBackupException($"{compressed} cannot be read as {(isZip ? "zip" : "gzip")}: {e.Message}", e);
        }
    }

    private static async Task UnzipAsync(Stream file, string path, long limit, CancellationToken cancellation)
    {
        await using var zip = new ZipArchive(file, ZipArchiveMode.Read);
        // macOS adds the attributes of each file.
        var entries = zip.Entries
            .Where(entry => entry.Name.Length > 0 && !entry.FullName.StartsWith("__MACOSX/", StringComparison.Ordinal))
            .ToList();
        if (entries is not [var only]) throw new InvalidDataException($"expected one file in it, got {entries.Count}");
        if (only.IsEncrypted) throw new InvalidDataException("it has a password; unzip it first");
        await using var contents = await only.OpenAsync(cancellation);
        // .NET checks the CRC of gzip, but not that of zip.
        if (await SaveAsync(contents, path, limit, cancellation) is { } crc && crc != only.Crc32)
            throw new InvalidDataException("checksum mismatch");
    }
}
