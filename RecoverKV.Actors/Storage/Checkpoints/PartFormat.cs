using System.Buffers.Binary;
using System.IO.Hashing;
using Google.Protobuf;
using Microsoft.Win32.SafeHandles;
using RecoverKV.Actors.Schema;
using RecoverKV.Actors.Schema.Checkpoint;
using RecoverKV.Actors.Serialization;
using RecoverKV.Actors.State;
using RecoverKV.Actors.State.Capture;
using Peer = RecoverKV.Actors.Schema.Peer;

namespace RecoverKV.Actors.Storage.Checkpoints;

/// <summary>
/// R10: the bytes of format 7. A file has the <see cref="Preamble"/>, parts, an index, and a trailer with the index's
/// offset and the <see cref="Mark"/>. A part has the length of its body and its kind (four bytes each), a checksum of
/// both and of the body (eight bytes), and the body. Numbers are little-endian.
/// </summary>
/// <remarks>The body of keys is a <see cref="KeyBlock"/>, that of key history a <c>HistoryRow</c>, and that of the
/// other kinds a <c>StateChunk</c>. A part does not depend on its place, so it can be copied as it is.</remarks>
internal static class PartFormat
{
    public const int HeaderBytes = 16, TrailerBytes = 16;

    /// <summary>The kind of the first part of a state transfer. Its body is the state's uid.</summary>
    public const StateKind TransferKind = (StateKind)100;

    /// <summary>The kind of the <see cref="PartIndex"/>.</summary>
    public const StateKind IndexKind = (StateKind)101;

    /// <summary>etcd's clients accept only a snapshot of whole sectors, followed by their SHA-256.</summary>
    public const int Sector = 512;

    /// <summary>A SQLite database of one page, with <c>user_version</c> 7 and one view. It makes earlier releases
    /// refuse the file as too new. They would quarantine anything else as damaged.</summary>
    public static ReadOnlyMemory<byte> Preamble { get; } = (byte[])
    [
        .. "SQLite format 3\0"u8,
        .. Convert.FromHexString(
            "0200010100402020000000030000000100000000000000000000000100000004000000000000000000000001"
            + "0000000700000000524B5631000000000000000000000000000000000000000000000003002E6301"
            + "0D0000000101D90001D9"),
        .. new byte[363],
        .. Convert.FromHexString("250106150F0F083F"),
        .. "viewffCREATE VIEW f AS SELECT 7"u8,
    ];

    public static ReadOnlySpan<byte> Mark => "rkv-end7"u8;

    public static byte[] HeaderOf(StateKind kind, ReadOnlySpan<byte> body)
    {
        var header = new byte[HeaderBytes];
        BinaryPrimitives.WriteInt32LittleEndian(header, body.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(4), (int)kind);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(8), Checksum(header, body));
        return header;
    }

    /// <summary>The kind of a part and its length with the header. Neither is verified.</summary>
    public static (StateKind Kind, long Length) ReadHeader(SafeFileHandle file, long offset)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        Read(file, offset, header);
        return (KindOf(header), HeaderBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(header));
    }

    /// <summary>Reads the part that fills a buffer, and returns its body.</summary>
    /// <exception cref="FormatException">It is damaged.</exception>
    public static ReadOnlyMemory<byte> ReadPart(SafeFileHandle file, long offset, StateKind kind, Memory<byte> part)
    {
        Read(file, offset, part.Span);
        var body = part[HeaderBytes..];
        return KindOf(part.Span) == kind
            && BinaryPrimitives.ReadUInt64LittleEndian(part.Span[8..]) == Checksum(part.Span, body.Span)
                ? body
                : throw new FormatException($"the part at byte {offset} has a checksum mismatch");
    }

    /// <exception cref="FormatException">The file is too short.</exception>
    public static void Read(SafeFileHandle file, long offset, Span<byte> bytes)
    {
        for (int read; !bytes.IsEmpty; offset += read, bytes = bytes[read..])
            if ((read = RandomAccess.Read(file, bytes, offset)) == 0) throw CutOff();
    }

    public static FormatException CutOff() => new("it is incomplete, or has extra bytes at its end");

    /// <summary>The body of a part, which has one row or the records of one other kind.</summary>
    public static ReadOnlyMemory<byte> Encode(StatePart part) => part switch
    {
        { Rows: [var row] } => row.Records,
        { History: [var row] } => StateCodec.ToProto(row).ToByteArray(),
        _ => StateCodec.RecordsOf(part).ToByteArray(),
    };

    /// <exception cref="FormatException">It is malformed.</exception>
    public static StatePart Decode(StateKind kind, ReadOnlyMemory<byte> body) => kind switch
    {
        StateKind.Keys => new StatePart { Rows = [KeyRow.Of(body)] },
        StateKind.History => new StatePart { History = [StateCodec.FromProto(Peer.HistoryRow.Parser.Parse(body))] },
        _ => UnknownFormatException.UnlessKnown(() => StateCodec.PartOf(Peer.StateChunk.Parser.Parse(body))),
    };

    /// <summary>Where the changes of a row begin in the body of its part.</summary>
    public static int OffsetOfChanges(HistoryRow row) =>
        new Peer.HistoryRow { First = row.First, Last = row.Last, Changes = Protobuf.Wrap(row.Bytes) }.CalculateSize()
        - row.Bytes.Length;

    /// <summary>The index and the trailer.</summary>
    /// <param name="head">The metadata.</param>
    /// <param name="parts">All parts.</param>
    /// <param name="offset">Where the parts end.</param>
    /// <param name="multiple">Zeros before the index make the file's length a multiple of this.</param>
    public static byte[] EndOf(CheckpointHead head, IEnumerable<PartEntry> parts, long offset, int multiple = 1)
    {
        var index = new PartIndex
        {
            Replica = head.Replica,
            Cluster = Protobuf.Id(head.Cluster),
            Totals = StateCodec.ToProto(head.Totals),
            Log = Protobuf.Wrap(LogBaseCodec.Encode(head.Base)),
            Parts = { parts },
        }.ToByteArray();
        var padding = (multiple - (offset + HeaderBytes + index.Length + TrailerBytes) % multiple) % multiple;
        var at = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(at, offset + padding);
        return [.. new byte[padding], .. HeaderOf(IndexKind, index), .. index, .. at, .. Mark];
    }

    private static StateKind KindOf(ReadOnlySpan<byte> header) =>
        (StateKind)BinaryPrimitives.ReadInt32LittleEndian(header[4..]);

    private static ulong Checksum(ReadOnlySpan<byte> header, ReadOnlySpan<byte> body) =>
        XxHash3.HashToUInt64(body, BinaryPrimitives.ReadInt64LittleEndian(header));
}
