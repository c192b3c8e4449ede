using Google.Protobuf;
using RecoverKV.Actors.Schema;
using Disk = RecoverKV.Actors.Schema.Disk;

namespace RecoverKV.Actors.Serialization;

/// <summary>The head of a block in a history file. journal.proto describes its fields.</summary>
internal sealed record BlockHead(
    long After, long Last, ReadOnlyMemory<byte> Kinds, ReadOnlyMemory<byte> Stamps, BlockKeys Keys, int Length,
    ulong Checksum);

internal sealed record BlockKeys(
    ReadOnlyMemory<byte> Lowest, ReadOnlyMemory<byte> Highest, ReadOnlyMemory<byte> Filter);

/// <summary>One of a replica's history files, as of one moment. Its first bytes never change.</summary>
/// <param name="Number">Counts the files, because several can begin within one revision.</param>
/// <param name="After">All changes above this revision are in it or in later files.</param>
/// <param name="Time">The Unix time of that revision; 0 if it is unknown.</param>
/// <param name="Last">The revision of its last change.</param>
/// <param name="Length">Its size.</param>
internal record IndexEntry(long Number, long After, uint Time, long Last, long Length);

/// <summary>Encodes and decodes the metadata of the history files (journal.proto). Malformed bytes cause a
/// <see cref="FormatException"/>.</summary>
internal static class HistoryFileCodec
{
    private const int Format = 1;

    public static byte[] Encode(BlockHead head) => new Disk.HistoryBlock
    {
        After = head.After,
        Last = head.Last,
        Kinds = UnsafeByteOperations.UnsafeWrap(head.Kinds),
        Stamps = UnsafeByteOperations.UnsafeWrap(head.Stamps),
        LowestKey = UnsafeByteOperations.UnsafeWrap(head.Keys.Lowest),
        HighestKey = UnsafeByteOperations.UnsafeWrap(head.Keys.Highest),
        Filter = UnsafeByteOperations.UnsafeWrap(head.Keys.Filter),
        Length = head.Length,
        Checksum = head.Checksum,
    }.ToByteArray();

    public static BlockHead DecodeHead(ReadOnlyMemory<byte> bytes)
    {
        var m = Disk.HistoryBlock.Parser.Parse(bytes);
        var keys = new BlockKeys(m.LowestKey.Memory, m.HighestKey.Memory, m.Filter.Memory);
        return new BlockHead(m.After, m.Last, m.Kinds.Memory, m.Stamps.Memory, keys, m.Length, m.Checksum);
    }

    public static byte[] EncodeIndex(string replica, long uid, IEnumerable<IndexEntry> files) => new Disk.HistoryIndex
    {
        Format = Format,
        Replica = replica,
        Uid = uid,
        Files =
        {
            files.Select(file => new Disk.HistoryIndex.Types.Entry
            {
                Number = file.Number,
                After = file.After,
                Time = file.Time,
                Last = file.Last,
                Length = file.Length,
            }),
        },
    }.ToByteArray();

    public static (string Replica, long Uid, IndexEntry[] Files) DecodeIndex(ReadOnlyMemory<byte> bytes) =>
        Disk.HistoryIndex.Parser.Parse(bytes) is { Format: Format } m
            ? (m.Replica, m.Uid, [.. m.Files.Select(f => new IndexEntry(f.Number, f.After, f.Time, f.Last, f.Length))])
            : throw new FormatException("a newer release has written it");
}
