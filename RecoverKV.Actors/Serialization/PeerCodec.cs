using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes and decodes messages between replicas (peer.proto): a header, followed by a body. The body of a control
/// message uses Hyperion (<see cref="ControlCodec"/>). Stateless.
/// </summary>
internal static class PeerCodec
{
    private const int HeaderField = 1;

    /// <summary>Returns the manifest that identifies the message's type. All control messages share one.</summary>
    public static string Manifest(PeerMessage message) => message switch
    {
        Append => "A",
        Appended => "a",
        Commit => "C",
        Heartbeat => "H",
        HeartbeatAck => "h",
        ReadIndexRequest => "R",
        ReadIndexReply => "r",
        Probe or Confirm => "P",
        ProbeReply or ConfirmReply => "p",
        Forward => "W",
        ForwardReply => "w",
        Fetch => "F",
        Entries => "f",
        Compacted => "K",
        FetchState => "S",
        StatePage => "s",
        FetchHistory => "Y",
        HistoryPart => "y",
        Hello => "I",
        _ => "c",
    };

    /// <summary>Encodes a message with its header.</summary>
    public static byte[] Encode(PeerEnvelope envelope)
    {
        var writer = WireTypes.Writer();
        WireTypes.Write(writer, HeaderField, envelope.Header);
        if (envelope.Message is Append append)
        {
            // A writer of the exact size hands over its buffer, so the values are copied once.
            var header = writer.Written;
            writer = new WireWriter(header.Length + WritePathCodec.SizeOf(append));
            writer.Raw(header);
            WritePathCodec.Write(writer, append);
            return writer.ToArray();
        }

        if (WritePathCodec.Handles(Manifest(envelope.Message)))
        {
            WritePathCodec.Write(writer, envelope.Message);
            return writer.Written.ToArray();
        }

        var body = PeerMapping.ToProto(envelope.Message);
        var bytes = GC.AllocateUninitializedArray<byte>(writer.Length + body.CalculateSize());
        writer.Written.CopyTo(bytes);
        body.WriteTo(bytes.AsSpan(writer.Length));
        return bytes;
    }

    /// <summary>
    /// Decodes a message. Its requests are slices of <paramref name="bytes"/>. If its protocol version is not
    /// supported, only the header is decoded.
    /// </summary>
    /// <exception cref="FormatException">The bytes are malformed, or the manifest is unknown.</exception>
    public static PeerEnvelope Decode(string manifest, byte[] bytes)
    {
        // The header must come first, because its version determines how the other fields are read.
        var reader = new WireReader(bytes);
        if (reader.Next() != HeaderField) throw new FormatException("A peer message does not begin with its header.");
        var header = WireTypes.ReadHeader(reader.Bytes());
        if (!header.IsReadable) return new PeerEnvelope(header, new Unreadable());

        var body = bytes.AsMemory(reader.Position);
        return new PeerEnvelope(
            header,
            WritePathCodec.Handles(manifest) ? WritePathCodec.Read(manifest, body) : PeerMapping.Read(manifest, body));
    }
}
