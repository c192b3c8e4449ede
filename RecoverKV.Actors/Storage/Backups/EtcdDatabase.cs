namespace RecoverKV.Actors.Storage;

/// <summary>Tells a database of etcd, which is a bbolt file, from a backup, which begins as an SQLite file.</summary>
internal static class EtcdDatabase
{
    /// <summary>How much of a file <see cref="Begins"/> looks at.</summary>
    public const int StartBytes = 64 * 1024 + MagicAt + sizeof(uint);

    private const int MagicAt = 16;

    /// <summary>The sizes that a page of memory, and so one of bbolt, can have.</summary>
    public static IEnumerable<int> PageSizes { get; } = [4096, 8192, 16384, 32768, 65536];

    /// <summary>Whether one of the two meta pages at the start of a file has the magic number of bbolt.</summary>
    public static bool Begins(byte[] start) => !BeginsAsSqlite(start) && PageSizes.Prepend(0).Any(
        page => start.AsSpan(Math.Min(start.Length, page + MagicAt)) is [0xED, 0xDA, 0x0C, 0xED, ..]);

    public static bool BeginsAsSqlite(byte[] start) => start.AsSpan().StartsWith("SQLite format 3\0"u8);

    /// <summary>The first <see cref="StartBytes"/> of a file; none if it is missing, or is a pipe.</summary>
    /// <exception cref="BadBackupException">Another process has locked the file, as a running etcd does.</exception>
    public static byte[] StartOf(string path)
    {
        if (new FileInfo(path) is not { Exists: true, Length: > 0 }) return [];
        try
        {
            using var file = File.OpenHandle(path, share: FileShare.ReadWrite);
            var start = new byte[StartBytes];
            return start[..RandomAccess.Read(file, start, 0)];
        }
        catch (IOException e) when (DurableFiles.IsHeld(e))
        {
            throw new BadBackupException($"{path} is in use; if etcd runs on it, stop etcd or save a snapshot", e);
        }
    }

    /// <inheritdoc cref="StartOf" path="/exception"/>
    public static bool IsIn(string path) => Begins(StartOf(path));
}
