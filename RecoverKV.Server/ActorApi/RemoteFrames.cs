using System.Buffers.Binary;
using System.Globalization;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

namespace RecoverKV.Server.ActorApi;

/// <summary>The little that the endpoint reads and changes in the Protobuf frames of Akka.Remote's protocol.</summary>
/// <remarks>Every method throws a <see cref="FormatException"/> if its frame is malformed.</remarks>
internal static class RemoteFrames
{
    /// <summary>The most bytes of a client's first frame.</summary>
    public const int MaxHandshakeLength = 1024;

    // Field numbers of Akka's messages.
    private const int Payload = 1, Instruction = 2, HandshakeInfo = 2, Origin = 1;
    private const int Envelope = 2, Message = 2, Bytes = 1, Sender = 4, Path = 1, Sequence = 5;

    private const long NoSequenceNumber = -1;
    private const int AssociateCommand = 1, HeartbeatCommand = 3;

    /// <summary>Returns the address that a handshake claims, as <c>system@host:port</c>.</summary>
    public static string OriginOf(byte[] handshake)
    {
        var origin = new WireMessage(Field(handshake, Instruction, HandshakeInfo, Origin));
        var (system, host, port) = (origin.String(1), origin.String(2), origin.Int(3));
        // With one of these characters, a path that begins with the address could name another one.
        return CommandOf(handshake) == AssociateCommand && system.Length > 0 && host.Length > 0
            && !$"{system}{host}".AsSpan().ContainsAny("/@#?")
            ? OriginOf(system, host, port)
            : throw new FormatException("it did not send Akka's handshake");
    }

    /// <summary>Returns an address as <c>system@host:port</c>. Akka ignores the case of host names.</summary>
    public static string OriginOf(string system, string? host, long? port) =>
        string.Create(CultureInfo.InvariantCulture, $"{system}@{host?.ToLowerInvariant()}:{port}");

    /// <summary>Returns what the endpoint checks of a frame after the handshake.</summary>
    public static FrameSummary Summarize(byte[] frame)
    {
        var payload = Field(frame, Payload);
        var command = CommandOf(frame);
        if (payload.IsEmpty == (command == 0)) throw new FormatException("Expected either a message or a command.");
        var envelope = Field(payload, Envelope);
        // Protobuf omits the number 0.
        var sequence = envelope.IsEmpty ? NoSequenceNumber : 0;
        var reader = new WireReader(envelope);
        while (reader.Next() is var field and not 0)
        {
            if (field == Sequence) sequence = reader.Fixed64();
            else reader.Skip();
        }

        return new FrameSummary(
            command is not (0 or HeartbeatCommand), frame.Length - Field(envelope, Message, Bytes).Length,
            sequence == NoSequenceNumber ? null : (ulong)sequence);
    }

    /// <summary>Returns the path of a message's sender in UTF-8, which may be empty; null for any other frame.
    /// </summary>
    public static ReadOnlyMemory<byte>? SenderOf(byte[] frame) =>
        Field(frame, Payload, Envelope) is { IsEmpty: false } envelope
            ? Field(envelope, Sender, Path)
            : default(ReadOnlyMemory<byte>?);

    /// <summary>Returns a message with another sender. Protobuf merges the added envelope into the first.</summary>
    public static byte[] WithSender(byte[] frame, string path)
    {
        WireWriter sender = new(), envelope = new(), added = new(), result = new();
        sender.String(Path, path);
        envelope.Bytes(Sender, sender.Written);
        added.Bytes(Envelope, envelope.Written);
        result.Bytes(Payload, [.. Field(frame, Payload).Span, .. added.Written]);
        return result.ToArray();
    }

    /// <summary>Returns the bytes of a serialized actor selection that are not the message inside it.</summary>
    public static int SelectionLength(byte[] selection) => selection.Length - Field(selection, Payload, Bytes).Length;

    /// <summary>Replaces the id of the actor system in its handshake, where the id is the last field.</summary>
    public static void SetSystemId(Span<byte> handshake, int id)
    {
        const byte fixed64Field2 = 0x11;
        if (handshake is not [.., fixed64Field2, _, _, _, _, _, _, _, _])
            throw new FormatException("Akka's handshake does not end with the id of the actor system.");
        BinaryPrimitives.WriteInt64LittleEndian(handshake[^8..], id);
    }

    /// <summary>Returns the command of a control frame, or 0 for a frame that carries a message.</summary>
    private static long CommandOf(byte[] frame) => new WireMessage(Field(frame, Instruction)).Int(1);

    /// <summary>Follows field numbers into nested messages. The result is empty if one is absent. A repeated one is
    /// refused, because Akka's parser would merge the copies into something that was not checked.</summary>
    private static ReadOnlyMemory<byte> Field(ReadOnlyMemory<byte> message, params ReadOnlySpan<int> path)
    {
        foreach (var wanted in path)
        {
            var reader = new WireReader(message);
            ReadOnlyMemory<byte>? found = null;
            while (reader.Next() is var field and not 0)
            {
                if (field != wanted) reader.Skip();
                else found = found is null ? reader.Bytes() : throw new FormatException("A field is repeated.");
            }

            message = found.GetValueOrDefault();
        }

        return message;
    }
}

/// <summary>What the endpoint checks of a frame.</summary>
/// <param name="IsFarewell">Whether the frame ends the association.</param>
/// <param name="EnvelopeLength">Its bytes outside the serialized message: paths, manifest and acknowledgements.</param>
/// <param name="Sequence">The sequence number of a system message, or null for any other frame.</param>
internal readonly record struct FrameSummary(bool IsFarewell, int EnvelopeLength, ulong? Sequence);
