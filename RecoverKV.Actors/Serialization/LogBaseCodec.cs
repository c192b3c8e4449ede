using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Schema;
using Disk = RecoverKV.Actors.Schema.Disk;

namespace RecoverKV.Actors.Serialization;

/// <summary>Encodes and decodes the <see cref="LogBase"/> of a checkpoint (journal.proto).</summary>
internal static class LogBaseCodec
{
    public static byte[] Encode(LogBase value) => new Disk.LogBase
    {
        Applied = value.Applied.Value,
        Fact = value.Fact,
        ReplayFrom = value.ReplayFrom,
        Settled = value.Settled.Value,
        Index = { value.Index.Select(ToProto) },
        PromisedEpoch = value.Promised.Epoch.Value,
        PromisedCandidate = value.Promised.Candidate.Name ?? "",
        View = ViewCodec.ToProto(value.View),
        Committed = value.Committed.Value,
        RightTo = value.RightTo.Value,
        Compacted = value.Compacted.Value,
        ToldByView = value.ToldByView.Value + 1,
    }.ToByteArray();

    /// <exception cref="FormatException">The bytes are malformed.</exception>
    public static LogBase Decode(ReadOnlyMemory<byte> bytes)
    {
        var m = Disk.LogBase.Parser.Parse(bytes);
        return new LogBase(
            new Uid(m.Applied), m.Fact, m.ReplayFrom, new Uid(m.Settled), m.Index.ConvertAll(FromProto),
            new Promised(new Epoch(m.PromisedEpoch), new NodeId(m.PromisedCandidate)),
            m.View is { } view ? ViewCodec.FromProto(view) : View.None, new Uid(m.Committed),
            RightTo: new Uid(m.RightTo), Compacted: new Uid(m.Compacted),
            ToldByView: new Uid(m.ToldByView != 0 ? m.ToldByView - 1 : m.Committed));
    }

    private static Disk.FactPiece ToProto(FactPiece piece) => new()
    {
        FirstUid = piece.Range.First.Value,
        LastUid = piece.Range.Last.Value,
        First = piece.First,
        Last = piece.Last,
        Facts = piece.Facts,
        Bytes = piece.Bytes,
    };

    private static FactPiece FromProto(Disk.FactPiece m) => new(
        new UidRange(new Uid(m.FirstUid), new Uid(m.LastUid)), First: m.First, Last: m.Last, m.Facts, m.Bytes);
}
