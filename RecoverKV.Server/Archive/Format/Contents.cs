using System.Buffers.Binary;
using Google.Protobuf;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Schema;
using RecoverKV.Actors.Serialization;
using ArchivedRoster = RecoverKV.Actors.Schema.Disk.ArchivedRoster;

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
        var m = new ArchivedRoster();
        if (roster is not null) m.Roster = ViewCodec.ToProto(roster with { BasedOn = Epoch.Zero, Previous = [] });
        return new Membership { FrameSize = frameSize, Roster = m.ToByteString() };
    }

    public Roster? ReadRoster() =>
        ArchivedRoster.Parser.Parse(Roster.Memory).Roster is { } roster ? ViewCodec.FromProto(roster) : null;
}
