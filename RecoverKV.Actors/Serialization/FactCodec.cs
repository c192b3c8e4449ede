using System.Buffers.Binary;
using System.IO.Hashing;
using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes and decodes journal events (journal.proto). An event begins with a checksum of its remaining bytes, so disk
/// corruption is detected when it is read. Requests keep the client's encoding. Stateless.
/// </summary>
public static class FactCodec
{
    private const int ChecksumTag = 1 << 3 | 5;
    private const int ChecksumField = 5;

    /// <summary>Returns the manifest that identifies the event's type.</summary>
    public static string Manifest(Fact fact) => fact switch
    {
        EntriesAppended => "E",
        Promised => "P",
        ViewAccepted => "V",
        OrphansDropped => "O",
        _ => throw new ArgumentException($"{fact.GetType().Name} is not a journal event.", nameof(fact)),
    };

    /// <summary>Encodes an event, including its checksum.</summary>
    public static byte[] Encode(Fact fact)
    {
        var writer = WireTypes.Writer();
        writer.Fixed32(1, 0);
        switch (fact)
        {
            case EntriesAppended appended:
                writer.Int(2, appended.Committed.Value);
                WireTypes.Write(writer, 3, appended.Batch);
                break;
            case Promised promised:
                writer.Int(2, promised.Epoch.Value);
                writer.String(3, promised.Candidate.Name);
                break;
            case ViewAccepted accepted:
                WireTypes.Write(writer, 2, accepted.View);
                foreach (var range in accepted.Dropped) WireTypes.Write(writer, 3, range);
                writer.Int(4, accepted.Committed.Value);
                break;
            case OrphansDropped dropped:
                foreach (var range in dropped.Dropped) WireTypes.Write(writer, 2, range);
                break;
            default:
                throw new ArgumentException($"{fact.GetType().Name} is not a journal event.", nameof(fact));
        }

        var bytes = writer.Written.ToArray();
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(1), Checksum(bytes));
        return bytes;
    }

    /// <summary>Decodes an event. Its requests are slices of <paramref name="bytes"/>.</summary>
    /// <exception cref="FormatException">The event is corrupt, or was written by a newer version.</exception>
    public static Fact Decode(string manifest, byte[] bytes)
    {
        if (bytes.Length < ChecksumField || bytes[0] != ChecksumTag
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(1)) != Checksum(bytes))
            throw new FormatException("A journal event has a wrong checksum.");

        try
        {
            var m = new WireMessage(bytes.AsMemory(ChecksumField));
            return manifest switch
            {
                "E" when !m.Has(3) => throw Missing("batch"),
                "E" => new EntriesAppended(WireTypes.ReadBatch(m.Bytes(3)), Committed: new Uid(m.Int(2))),
                "P" => new Promised(new Epoch(m.Int(2)), Candidate: new NodeId(m.String(3))),
                "V" when !m.Has(2) => throw Missing("view"),
                "V" => new ViewAccepted(
                    WireTypes.ReadView(m.Bytes(2)), Dropped: m.Messages(3, WireTypes.ReadRange),
                    Committed: new Uid(m.Int(4))),
                "O" => new OrphansDropped(m.Messages(2, WireTypes.ReadRange)),
                _ => throw new FormatException($"A journal event has the unknown kind '{manifest}'."),
            };
        }
        catch (FormatException e)
        {
            // The checksum matches, so the event is intact but has an unknown format.
            throw new UnknownFormatException(e.Message);
        }
    }

    private static uint Checksum(byte[] bytes) => Crc32.HashToUInt32(bytes.AsSpan(ChecksumField));

    private static FormatException Missing(string what) => new($"A journal event is missing its {what}.");
}
