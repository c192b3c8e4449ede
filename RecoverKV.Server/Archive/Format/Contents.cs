using System.Buffers.Binary;
using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Archive.Format;

internal sealed partial class Segment
{
    /// <summary>The encoded requests.</summary>
    /// <exception cref="FormatException">A length is wrong.</exception>
    public IEnumerable<ReadOnlyMemory<byte>> Requests()
    {
        for (var rest = Entries.Memory; !rest.IsEmpty;)
        {
            if (!BinaryPrimitives.TryReadInt32LittleEndian(rest.Span, out var length)
                || length < 0 || length > rest.Length - sizeof(int))
                throw new FormatException("an entry has a wrong length");
            yield return rest.Slice(sizeof(int), length);
            rest = rest[(sizeof(int) + length)..];
        }
    }
}

internal sealed partial class Membership
{
    public static Membership Of(int frameSize, Roster? roster)
    {
        var writer = new WireWriter(256);
        if (roster is not null) RosterCodec.Write(writer, 1, roster with { BasedOn = Epoch.Zero, Previous = [] });
        return new Membership { FrameSize = frameSize, Roster = ByteString.CopyFrom(writer.Written.ToArray()) };
    }

    public Roster? ReadRoster()
    {
        var reader = new WireReader(Roster.Memory);
        return reader.Next() == 1 ? RosterCodec.Read(reader.Bytes()) : null;
    }
}
