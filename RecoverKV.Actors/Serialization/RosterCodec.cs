using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Wire;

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
        var m = new WireMessage(encoded);
        return new Roster
        {
            Version = m.Int(1),
            BasedOn = new Epoch(m.Int(2)),
            Nodes = m.Messages(3, ReadNode, ClientLimits.Nodes),
            Previous = m.Messages(4, WireTypes.ReadMember, ClientLimits.Nodes),
            MaxKeyBytes = m.Int32(5),
            MaxValueBytes = m.Int32(6),
        };
    }

    private static RosterNode ReadNode(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new RosterNode(
            new NodeId(m.String(1)), Address: m.String(2), Replaces: m.Has(3) ? new NodeId(m.String(3)) : null,
            ReservedId: m.Int(4), IsObserver: m.Bool(5));
    }
}
