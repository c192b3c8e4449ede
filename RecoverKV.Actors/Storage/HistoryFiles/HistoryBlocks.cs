using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage.HistoryFiles;

/// <summary>R13: the format of a history file, which is a sequence of blocks. Each has the length and the checksum of
/// its head, the head (<c>HistoryBlock</c> in journal.proto), and then changes as the memory holds them.</summary>
internal static class HistoryBlocks
{
    /// <summary>A block ends with the change that reaches this size.</summary>
    public const int BlockBytes = 256 * 1024;

    private const int FrameBytes = sizeof(int) + sizeof(ulong);

    // More than the head of a block of the smallest changes, each with its own stamp.
    private const int MaxFrameBytes = 64 * BlockBytes;

    /// <summary>Cuts the changes above one revision and up to another into blocks. Each is valid until the next one is
    /// requested.</summary>
    public static IEnumerable<(BlockHead Head, ReadOnlyMemory<byte>[] Parts)> Encode(
        CompactedChanges changes, long above, long upTo = long.MaxValue)
    {
        var (body, kinds, keys) = (new ArrayBufferWriter<byte>(), new List<byte>(), new KeyFilter());
        var after = Math.Max(changes.After, above);
        var last = after;
        foreach (var change in changes.All())
        {
            if (change.Revision <= above || change.Revision > upTo) continue;
            keys.Add(change.Key);
            kinds.Add((byte)change.Kind);
            last = change.Revision;
            // A large value is not copied.
            if (body.WrittenCount + change.Bytes.Length >= BlockBytes) yield return Finish(change.Bytes);
            else body.Write(change.Bytes.Span);
        }

        if (kinds.Count > 0) yield return Finish(default);

        (BlockHead, ReadOnlyMemory<byte>[]) Finish(ReadOnlyMemory<byte> end)
        {
            var (start, checksum) = (body.WrittenMemory, new XxHash3());
            checksum.Append(start.Span);
            checksum.Append(end.Span);
            var head = new BlockHead(
                after, last, kinds.ToArray(), StampCodec.Encode(StampRun.Covering(changes.Stamps, after, last)),
                keys.Take(), start.Length + end.Length, checksum.GetCurrentHashAsUInt64());
            after = last;
            kinds.Clear();
            body.ResetWrittenCount();
            return (head, [Frame(HistoryFileCodec.Encode(head)), start, end]);
        }
    }

    /// <summary>Puts the length and the checksum before some bytes.</summary>
    public static byte[] Frame(byte[] content)
    {
        var frame = new byte[FrameBytes + content.Length];
        BinaryPrimitives.WriteInt32LittleEndian(frame, content.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(sizeof(int)), XxHash3.HashToUInt64(content));
        content.CopyTo(frame, FrameBytes);
        return frame;
    }

    /// <summary>The content of a <see cref="Frame"/>, as a slice of a buffer that grows as needed.</summary>
    /// <exception cref="FormatException">The file is damaged.</exception>
    public static ReadOnlyMemory<byte> ReadFrame(SafeFileHandle file, long offset, ref byte[] buffer)
    {
        Span<byte> frame = stackalloc byte[FrameBytes];
        Read(file, frame, offset);
        var length = BinaryPrimitives.ReadInt32LittleEndian(frame);
        var checksum = BinaryPrimitives.ReadUInt64LittleEndian(frame[sizeof(int)..]);
        return length is > 0 and <= MaxFrameBytes
            ? Read(file, offset + FrameBytes, length, checksum, ref buffer)
            : throw Damaged(offset);
    }

    /// <summary>The heads in the first bytes of a file, each with the offset of its changes.</summary>
    /// <exception cref="FormatException">The file is damaged.</exception>
    public static IEnumerable<(BlockHead Head, long Offset)> Heads(SafeFileHandle file, long length)
    {
        byte[] buffer = [];
        for (var offset = 0L; offset < length;)
        {
            var bytes = ReadFrame(file, offset, ref buffer);
            var head = HistoryFileCodec.DecodeHead(bytes);
            offset += FrameBytes + bytes.Length;
            if (head.Length <= 0 || head.Length > length - offset || head.Keys.Filter.Length < sizeof(ulong))
                throw Damaged(offset);
            yield return (head, offset);
            offset += head.Length;
        }
    }

    /// <summary>The changes of a block, as slices of a buffer that grows as needed.</summary>
    /// <exception cref="FormatException">The file is damaged.</exception>
    public static CompactedChanges Changes(SafeFileHandle file, BlockHead head, long offset, ref byte[] buffer) => new(
        head.After, head.Last, [Read(file, offset, head.Length, head.Checksum, ref buffer)], head.Kinds,
        StampsOf(head));

    public static StampRun[] StampsOf(BlockHead head) => StampCodec.Decode(head.Stamps);

    private static ReadOnlyMemory<byte> Read(
        SafeFileHandle file, long offset, int length, ulong checksum, ref byte[] buffer)
    {
        if (buffer.Length < length) buffer = GC.AllocateUninitializedArray<byte>(length + length / 8);
        Read(file, buffer.AsSpan(0, length), offset);
        return XxHash3.HashToUInt64(buffer.AsSpan(0, length)) == checksum
            ? buffer.AsMemory(0, length)
            : throw Damaged(offset);
    }

    private static void Read(SafeFileHandle file, Span<byte> to, long offset)
    {
        while (!to.IsEmpty)
        {
            var read = RandomAccess.Read(file, to, offset);
            if (read == 0) throw Damaged(offset);
            offset += read;
            to = to[read..];
        }
    }

    private static FormatException Damaged(long offset) => new($"it is damaged at byte {offset}");
}
