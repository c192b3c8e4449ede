using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Schema;
using RecoverKV.Client.Wire;
using Disk = RecoverKV.Actors.Schema.Disk;

namespace RecoverKV.Actors.Serialization;

/// <summary>
/// Encodes and decodes journal events (journal.proto). An event begins with a checksum of its remaining bytes, so disk
/// corruption is detected when it is read. Requests keep the client's encoding. Stateless.
/// </summary>
internal static class FactCodec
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
    public static byte[] Encode(Fact fact) => EncodeTemporarily(fact).ToArray();

    /// <summary>Like <see cref="Encode"/>, but the bytes are valid only until this thread encodes again.</summary>
    internal static ReadOnlySpan<byte> EncodeTemporarily(Fact fact)
    {
        var writer = WireTypes.Writer();
        writer.Fixed32(1, 0);
        if (fact is EntriesAppended appended)
        {
            writer.Int(Disk.EntriesAppended.CommittedFieldNumber, appended.Committed.Value);
            WireTypes.Write(writer, Disk.EntriesAppended.BatchFieldNumber, appended.Batch);
        }
        else
        {
            writer.Raw(ToProto(fact).ToByteArray());
        }

        var bytes = MemoryMarshal.AsMemory(writer.Memory).Span;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[1..], Checksum(bytes));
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
            return manifest switch
            {
                "E" => ReadEntries(new WireMessage(bytes)),
                "P" when Disk.Promised.Parser.Parse(bytes) is var m =>
                    new Promised(new Epoch(m.Epoch), new NodeId(m.Candidate)),
                "V" when Disk.ViewAccepted.Parser.Parse(bytes) is var m => new ViewAccepted(
                    ViewCodec.FromProto(m.View ?? throw Missing("view")), m.Dropped.ConvertAll(FromProto),
                    new Uid(m.Committed)),
                "O" => new OrphansDropped(Disk.OrphansDropped.Parser.Parse(bytes).Dropped.ConvertAll(FromProto)),
                _ => throw new FormatException($"A journal event has the unknown kind '{manifest}'."),
            };
        }
        catch (FormatException e)
        {
            // The checksum matches, so the event is intact but has an unknown format.
            throw new UnknownFormatException(e.Message);
        }
    }

    private static EntriesAppended ReadEntries(in WireMessage m) => m.Has(Disk.EntriesAppended.BatchFieldNumber)
        ? new EntriesAppended(
            WireTypes.ReadBatch(m.Bytes(Disk.EntriesAppended.BatchFieldNumber)),
            new Uid(m.Int(Disk.EntriesAppended.CommittedFieldNumber)))
        : throw Missing("batch");

    private static IMessage ToProto(Fact fact) => fact switch
    {
        Promised f => new Disk.Promised { Epoch = f.Epoch.Value, Candidate = f.Candidate.Name ?? "" },
        ViewAccepted f => new Disk.ViewAccepted
        {
            View = ViewCodec.ToProto(f.View),
            Dropped = { f.Dropped.Select(ToProto) },
            Committed = f.Committed.Value,
        },
        OrphansDropped f => new Disk.OrphansDropped { Dropped = { f.Dropped.Select(ToProto) } },
        _ => throw new ArgumentException($"{fact.GetType().Name} is not a journal event.", nameof(fact)),
    };

    private static Disk.UidRange ToProto(UidRange r) => new() { First = r.First.Value, Last = r.Last.Value };

    private static UidRange FromProto(Disk.UidRange m) => new(new Uid(m.First), new Uid(m.Last));

    private static uint Checksum(ReadOnlySpan<byte> bytes) => Crc32.HashToUInt32(bytes[ChecksumField..]);

    private static FormatException Missing(string what) => new($"A journal event is missing its {what}.");
}
