using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of the messages about the cluster and its nodes.</summary>
internal static class ClusterCodec
{
    internal static WireWriter Encode(ClusterView view)
    {
        var writer = new WireWriter();
        Write(writer, view);
        return writer;
    }

    /// <summary>A view that accompanies another answer.</summary>
    internal static void Write(WireWriter writer, int field, ClusterView view)
    {
        var mark = writer.Begin(field);
        Write(writer, view);
        writer.End(mark);
    }

    internal static ClusterView DecodeView(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new ClusterView(
            Id: m.Int(1), Epoch: m.Int(2), Sequencer: m.OptionalString(3),
            Nodes: m.Messages(4, DecodeAddress, ClientLimits.Nodes), MaxKeyBytes: m.Int32(5), MaxValueBytes: m.Int32(6),
            Cluster: m.Id(7), MaxWriteBytes: m.Int32(8), FrameBytes: m.Int32(9), CommonVersion: m.Int32(10),
            MembershipVersion: m.Int(12))
        {
            Learners = m.Messages(11, DecodeAddress, ClientLimits.Nodes),
        };
    }

    internal static WireWriter Encode(NodeStatus status)
    {
        var writer = new WireWriter();
        writer.Int(1, status.Id);
        writer.String(2, status.Node);
        writer.String(3, status.Host);
        writer.Int(4, status.Port);
        writer.Int(5, status.ProcessId);
        writer.Int(6, (long)status.Mode);
        writer.Int(7, status.Epoch);
        writer.Bool(8, status.IsSequencer);
        writer.String(9, status.Sequencer);
        writer.Int(10, status.Uid);
        writer.Int(11, status.CommittedUid);
        writer.Int(12, status.Gap);
        writer.Int(13, status.Keys);
        writer.String(14, status.Reason);
        writer.Int(15, status.AppliedUid);
        writer.Int(16, status.Digest);
        writer.Bool(17, status.IsAlone);
        writer.Id(18, status.Cluster);
        writer.Int(19, status.Revision);
        if (status.Figures is { } figures) FiguresCodec.Write(writer, 20, figures);
        return writer;
    }

    internal static NodeStatus DecodeStatus(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new NodeStatus(
            Id: m.Int(1), Node: m.String(2), Host: m.String(3), Port: m.Int32(4), ProcessId: m.Int32(5),
            Mode: m.Enum<NodeMode>(6), Epoch: m.Int(7), IsSequencer: m.Bool(8), Sequencer: m.OptionalString(9),
            Uid: m.Int(10), CommittedUid: m.Int(11), Gap: m.Int(12), Keys: m.Int(13), Reason: m.OptionalString(14),
            AppliedUid: m.Int(15), Digest: m.Int(16), IsAlone: m.Bool(17), Cluster: m.Id(18), Revision: m.Int(19))
        {
            Figures = m.Message(20, FiguresCodec.Decode),
        };
    }

    private static void Write(WireWriter writer, ClusterView view)
    {
        writer.Int(1, view.Id);
        writer.Int(2, view.Epoch);
        writer.String(3, view.Sequencer);
        foreach (var node in view.Nodes) Write(writer, 4, node);
        writer.Int(5, view.MaxKeyBytes);
        writer.Int(6, view.MaxValueBytes);
        writer.Id(7, view.Cluster);
        writer.Int(8, view.MaxWriteBytes);
        writer.Int(9, view.FrameBytes);
        writer.Int(10, view.CommonVersion);
        foreach (var learner in view.Learners) Write(writer, 11, learner);
        writer.Int(12, view.MembershipVersion);
    }

    private static void Write(WireWriter writer, int field, NodeAddress node)
    {
        var mark = writer.Begin(field);
        writer.String(1, node.Node);
        writer.String(2, node.Host);
        writer.Int(3, node.Port);
        writer.Bool(4, node.InSync);
        writer.Int(5, node.ReservedId);
        writer.String(6, node.Replaces);
        writer.Bool(7, node.IsObserver);
        writer.String(8, node.Zone);
        writer.End(mark);
    }

    private static NodeAddress DecodeAddress(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new NodeAddress(
            Node: m.String(1), Host: m.String(2), Port: m.Int32(3), InSync: m.Bool(4), ReservedId: m.Int(5),
            Replaces: m.OptionalString(6), IsObserver: m.Bool(7), Zone: m.String(8));
    }
}
