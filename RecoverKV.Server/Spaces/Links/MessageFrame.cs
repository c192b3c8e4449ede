using System.Text;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;

namespace RecoverKV.Server.Spaces.Links;

/// <summary>The layout of a frame of the kind <see cref="FrameKind.Message"/>.</summary>
internal static class MessageFrame
{
    private const int IdBytes = 16, LengthAt = 1 + IdBytes, ManifestAt = LengthAt + 1;

    /// <summary>The bytes before the encoded message.</summary>
    public static byte[] Head(Guid space, PeerMessage message)
    {
        var manifest = PeerCodec.Manifest(message);
        var head = new byte[ManifestAt + manifest.Length];
        (head[0], head[LengthAt]) = ((byte)FrameKind.Message, (byte)manifest.Length);
        space.TryWriteBytes(head.AsSpan(1));
        Encoding.ASCII.GetBytes(manifest, head.AsSpan(ManifestAt));
        return head;
    }

    /// <exception cref="FormatException">The frame is malformed.</exception>
    public static (Guid Space, PeerEnvelope Envelope) Decode(byte[] frame)
    {
        if (frame.Length <= ManifestAt || frame.Length < ManifestAt + frame[LengthAt])
            throw new FormatException("A message of a key space is truncated.");
        var manifest = Encoding.ASCII.GetString(frame, ManifestAt, frame[LengthAt]);
        var envelope = PeerCodec.Decode(manifest, frame[(ManifestAt + manifest.Length)..]);
        return (new Guid(frame.AsSpan(1, IdBytes)), envelope);
    }
}
