using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R11: a 16-byte file with the number of a durable fact and a checksum that binds it to its replica. It is written
/// after each commit and never synced, so it can only lag behind the journal. A journal that ends earlier has lost its
/// tail, for example because <c>journal.db-wal</c> was deleted. Not thread-safe.
/// </summary>
/// <param name="path">The file.</param>
internal sealed class JournalCount(string path) : IDisposable
{
    /// <summary>The file name in the data directory.</summary>
    public const string Name = "journal.count";

    private const int Length = 16;
    private readonly byte[] _content = new byte[Length];
    private SafeFileHandle? _file;
    private (string PersistenceId, long Seed) _replica = ("", 0);

    /// <summary>The path of a journal's count file.</summary>
    public static string PathOf(string journal) => Path.Combine(Path.GetDirectoryName(journal)!, Name);

    /// <summary>Durably creates the count file of an empty journal.</summary>
    public static void Create(string path, string persistenceId) => DurableFiles.Write(path, Content(persistenceId, 0));

    /// <summary>The recorded number; null if the file is missing, damaged or another replica's.</summary>
    public static long? Read(string path, string persistenceId)
    {
        if (!File.Exists(path) || new FileInfo(path).Length != Length) return null;
        var content = File.ReadAllBytes(path);
        if (content.Length != Length) return null;
        var number = BinaryPrimitives.ReadInt64LittleEndian(content);
        return content.AsSpan().SequenceEqual(Content(persistenceId, number)) ? number : null;
    }

    /// <summary>Records that the facts up to this number are durable.</summary>
    public void Write(string persistenceId, long number)
    {
        if (_replica.PersistenceId != persistenceId) _replica = (persistenceId, Seed(persistenceId));
        Fill(_content, _replica.Seed, number);
        try
        {
            _file ??= File.OpenHandle(
                path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
            RandomAccess.Write(_file, _content, 0);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The failure is harmless: the facts are durable, and the count is allowed to lag.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _file?.Dispose();

    private static byte[] Content(string persistenceId, long number)
    {
        var content = new byte[Length];
        Fill(content, Seed(persistenceId), number);
        return content;
    }

    private static long Seed(string persistenceId) => (long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(persistenceId));

    private static void Fill(byte[] content, long seed, long number)
    {
        BinaryPrimitives.WriteInt64LittleEndian(content, number);
        BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(8), XxHash3.HashToUInt64(content.AsSpan(0, 8), seed));
    }
}
