using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Serialization;

/// <summary>The format of a <see cref="Roster"/> (journal.proto).</summary>
internal static class RosterCodec
{
    public static void Write(WireWriter writer, int field, Roster roster)
    {
        var mark = writer.Begin(field);
        writer.Int(1, roster.Version);
        writer.Int(2, roster.BasedOn.Value);
        foreach (var node in roster.Nodes)
        {
            var inner = writer.Begin(3);
            writer.String(1, node.Node.Name);
            writer.String(2, node.Address);
            writer.String(3, node.Replaces?.Name);
            writer.Int(4, node.ReservedId);
            writer.Bool(5, node.IsObserver);
            writer.End(inner);
        }

        foreach (var member in roster.Previous) WireTypes.Write(writer, 4, member);
        writer.Int(5, roster.MaxKeyBytes);
        writer.Int(6, roster.MaxValueBytes);
        writer.End(mark);
    }

    public static Roster Read(ReadOnlyMemory<byte> encoded)
    {
        long version = 0, basedOn = 0;
        int maxKeyBytes = 0, maxValueBytes = 0;
        List<RosterNode> nodes = [];
        List<MemberId> previous = [];
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: version = reader.Int(); break;
                case 2: basedOn = reader.Int(); break;
                case 3: ClientLimits.Add(nodes, ReadNode(reader.Bytes()), ClientLimits.Nodes); break;
                case 4: ClientLimits.Add(previous, WireTypes.ReadMember(reader.Bytes()), ClientLimits.Nodes); break;
                case 5: maxKeyBytes = reader.Int32(); break;
                case 6: maxValueBytes = reader.Int32(); break;
                default: reader.Skip(); break;
            }
        }

        return new Roster
        {
            Version = version,
            BasedOn = new Epoch(basedOn),
            Nodes = [.. nodes],
            Previous = [.. previous],
            MaxKeyBytes = maxKeyBytes,
            MaxValueBytes = maxValueBytes,
        };
    }

    private static RosterNode ReadNode(ReadOnlyMemory<byte> encoded)
    {
        string name = "", address = "";
        NodeId? replaces = null;
        long reservedId = 0;
        var isObserver = false;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: name = reader.String(); break;
                case 2: address = reader.String(); break;
                case 3: replaces = new NodeId(reader.String()); break;
                case 4: reservedId = reader.Int(); break;
                case 5: isObserver = reader.Bool(); break;
                default: reader.Skip(); break;
            }
        }

        return new RosterNode(new NodeId(name), address, replaces, reservedId, isObserver);
    }
}
