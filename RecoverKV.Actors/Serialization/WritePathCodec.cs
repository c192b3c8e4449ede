using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;
using Peer = RecoverKV.Actors.Schema.Peer;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// The bodies of the peer messages that carry or acknowledge writes. They are written by hand because generated code
/// would copy each request, where these keep slices of the message. SchemaSpec compares them with peer.proto.
/// </summary>
internal static class WritePathCodec
{
    private const int EpochField = Peer.Append.EpochFieldNumber;

    public static void Write(WireWriter writer, PeerMessage message)
    {
        writer.Int(EpochField, message.Epoch.Value);
        switch (message)
        {
            case Append m:
                writer.Int(Peer.Append.CommittedFieldNumber, m.Committed.Value);
                WireTypes.Write(writer, Peer.Append.BatchFieldNumber, m.Batch);
                break;
            case Appended m:
                writer.Int(Peer.Appended.ContiguousFieldNumber, m.Contiguous.Value);
                writer.Int(Peer.Appended.HighestFieldNumber, m.Highest.Value);
                break;
            case Commit m:
                writer.Int(Peer.Commit.CommittedFieldNumber, m.Committed.Value);
                break;
            case Forward { Request: ForwardedWrites writes }:
                var mark = writer.Begin(Peer.Forward.WritesFieldNumber);
                ForwardingCodec.Write(writer, writes);
                writer.End(mark);
                break;
            case Forward m:
                writer.AlwaysBytes(Peer.Forward.QuestionFieldNumber, ClientCodec.Encode(m.Request).Written);
                break;
            case ForwardReply m:
                writer.AlwaysBytes(Peer.ForwardReply.ReplyFieldNumber, ForwardingCodec.Encode(m.Reply).Written);
                break;
            case Entries m:
                writer.Int(Peer.Entries.IdFieldNumber, m.Id);
                foreach (var batch in m.Batches) WireTypes.Write(writer, Peer.Entries.BatchesFieldNumber, batch);
                break;
        }
    }

    /// <summary>The exact size of an append's body.</summary>
    public static int SizeOf(Append append) =>
        WireWriter.SizeOfInt(append.Epoch.Value) + WireWriter.SizeOfInt(append.Committed.Value)
        + WireWriter.SizeOfMessage(WireTypes.SizeOf(append.Batch));

    public static bool Handles(string manifest) => manifest is "A" or "a" or "C" or "W" or "w" or "f";

    public static PeerMessage Read(string manifest, ReadOnlyMemory<byte> body)
    {
        var m = new WireMessage(body);
        var epoch = new Epoch(m.Int(EpochField));
        return manifest switch
        {
            "A" => m.Count(Peer.Append.BatchFieldNumber) == 1
                ? new Append(
                    epoch, WireTypes.ReadBatch(m.Bytes(Peer.Append.BatchFieldNumber)),
                    new Uid(m.Int(Peer.Append.CommittedFieldNumber)))
                : throw new FormatException("An append must contain exactly one batch."),
            "a" => new Appended(
                epoch, new Uid(m.Int(Peer.Appended.ContiguousFieldNumber)),
                new Uid(m.Int(Peer.Appended.HighestFieldNumber))),
            "C" => new Commit(epoch, new Uid(m.Int(Peer.Commit.CommittedFieldNumber))),
            "f" => new Entries(
                epoch, m.Int(Peer.Entries.IdFieldNumber),
                m.Messages(Peer.Entries.BatchesFieldNumber, WireTypes.ReadBatch)),
            "W" when m.Has(Peer.Forward.WritesFieldNumber) =>
                new Forward(epoch, ForwardingCodec.DecodeWrites(m.Bytes(Peer.Forward.WritesFieldNumber))),
            "W" when m.Has(Peer.Forward.QuestionFieldNumber) =>
                new Forward(epoch, ForwardingCodec.Decode(m.Bytes(Peer.Forward.QuestionFieldNumber))),
            "w" when m.Has(Peer.ForwardReply.ReplyFieldNumber) =>
                new ForwardReply(epoch, ForwardingCodec.Decode(m.Bytes(Peer.ForwardReply.ReplyFieldNumber))),
            _ => throw new FormatException("A forwarded message is empty."),
        };
    }
}
