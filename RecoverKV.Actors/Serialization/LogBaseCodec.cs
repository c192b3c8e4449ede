using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Wire;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes and decodes the <see cref="LogBase"/> of a checkpoint in the Protobuf wire format. The view is encoded as in
/// journal.proto. Stateless.
/// </summary>
internal static class LogBaseCodec
{
    public static byte[] Encode(LogBase value)
    {
        var writer = WireTypes.Writer();
        writer.Int(1, value.Applied.Value);
        writer.Int(2, value.Fact);
        writer.Int(3, value.ReplayFrom);
        writer.Int(4, value.Settled.Value);
        foreach (var piece in value.Index)
        {
            var mark = writer.Begin(5);
            writer.Int(1, piece.Range.First.Value);
            writer.Int(2, piece.Range.Last.Value);
            writer.Int(3, piece.First);
            writer.Int(4, piece.Last);
            writer.Int(5, piece.Facts);
            writer.Int(6, piece.Bytes);
            writer.End(mark);
        }

        writer.Int(6, value.Promised.Epoch.Value);
        writer.String(7, value.Promised.Candidate.Name);
        WireTypes.Write(writer, 8, value.View);
        writer.Int(9, value.Committed.Value);
        writer.Int(10, value.RightTo.Value);
        writer.Int(11, value.Compacted.Value);
        // Older checkpoints lack this field. Adding 1 distinguishes a value of 0 from an absent field.
        writer.Int(12, value.ToldByView.Value + 1);
        return writer.Written.ToArray();
    }

    /// <exception cref="FormatException">The bytes are malformed.</exception>
    public static LogBase Decode(ReadOnlyMemory<byte> bytes)
    {
        var m = new WireMessage(bytes);
        var committed = new Uid(m.Int(9));
        return new LogBase(
            Applied: new Uid(m.Int(1)), Fact: m.Int(2), ReplayFrom: m.Int(3), Settled: new Uid(m.Int(4)),
            Index: m.Messages(5, ReadPiece), new Promised(new Epoch(m.Int(6)), new NodeId(m.String(7))),
            m.Message(8, WireTypes.ReadView) ?? View.None, committed, RightTo: new Uid(m.Int(10)),
            Compacted: new Uid(m.Int(11)), ToldByView: m.Has(12) ? new Uid(m.Int(12) - 1) : committed);
    }

    private static FactPiece ReadPiece(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var range = new UidRange(new Uid(m.Int(1)), new Uid(m.Int(2)));
        return new FactPiece(range, First: m.Int(3), Last: m.Int(4), Facts: m.Int32(5), Bytes: m.Int(6));
    }
}
