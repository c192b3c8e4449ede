using static System.Buffers.Binary.BinaryPrimitives;

namespace RecoverKV.Server.Etcd.Snapshots;

/// <summary>The layout of a bbolt file, in which etcd keeps its data: two meta pages, and a B+ tree for each bucket.
/// A node of a tree has a header, its elements, and then their keys and values. It may span several pages.</summary>
internal static class Bolt
{
    /// <summary>A header has the page id (8 bytes), the kind (2), the elements (2), and the further pages (4).
    /// </summary>
    public const int HeaderBytes = 16;

    /// <summary>An element of a leaf has flags, the distance to its key, and the lengths of key and value (4 bytes
    /// each). One of a branch has that distance, the key's length, and a page id (8).</summary>
    public const int ElementBytes = 16;

    /// <summary>A bucket's value has its root's page id and a counter. With the id 0, its only leaf follows.</summary>
    public const int BucketBytes = 16;

    public const int BucketFlag = 1;
    public const ushort Branch = 1, Leaf = 2, Meta = 4, FreeList = 16;
}

/// <summary>The contents of a meta page.</summary>
/// <param name="PageBytes">The size of a page.</param>
/// <param name="Root">The root of the tree of buckets.</param>
/// <param name="FreeList">The page that lists the unused ones.</param>
/// <param name="Pages">The number of pages. bbolt ignores whatever follows them.</param>
/// <param name="Transaction">The meta page with the higher one counts.</param>
internal readonly record struct BoltMeta(int PageBytes, long Root, long FreeList, long Pages, ulong Transaction)
{
    public const int Length = ChecksumAt + sizeof(ulong);
    public const uint Magic = 0xED0CDAED;

    private const int Version = 2, ChecksumAt = 56;

    /// <summary>Returns null if it is damaged.</summary>
    public static BoltMeta? Read(ReadOnlySpan<byte> bytes)
    {
        var meta = new BoltMeta(
            ReadInt32LittleEndian(bytes[8..]), ReadInt64LittleEndian(bytes[16..]), ReadInt64LittleEndian(bytes[32..]),
            ReadInt64LittleEndian(bytes[40..]), ReadUInt64LittleEndian(bytes[48..]));
        return ReadUInt32LittleEndian(bytes) == Magic && ReadInt32LittleEndian(bytes[4..]) == Version
            && ReadUInt64LittleEndian(bytes[ChecksumAt..]) == Fnv1A(bytes[..ChecksumAt])
            && meta is { PageBytes: >= 512 and <= 1 << 20, Pages: > 2 and < int.MaxValue }
                ? meta
                : null;
    }

    public void Write(Span<byte> bytes)
    {
        WriteUInt32LittleEndian(bytes, Magic);
        WriteInt32LittleEndian(bytes[4..], Version);
        WriteInt32LittleEndian(bytes[8..], PageBytes);
        WriteInt64LittleEndian(bytes[16..], Root);
        WriteInt64LittleEndian(bytes[32..], FreeList);
        WriteInt64LittleEndian(bytes[40..], Pages);
        WriteUInt64LittleEndian(bytes[48..], Transaction);
        WriteUInt64LittleEndian(bytes[ChecksumAt..], Fnv1A(bytes[..ChecksumAt]));
    }

    private static ulong Fnv1A(ReadOnlySpan<byte> bytes)
    {
        var hash = 0xCBF29CE484222325;
        foreach (var next in bytes) hash = unchecked((hash ^ next) * 0x100000001B3);
        return hash;
    }
}
