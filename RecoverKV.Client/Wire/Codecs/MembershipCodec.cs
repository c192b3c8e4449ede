using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire format of <see cref="MembershipRequest"/> and <see cref="MembershipReply"/>.</summary>
internal static class MembershipCodec
{
    internal static WireWriter Encode(MembershipRequest request)
    {
        var writer = new WireWriter();
        writer.Int(1, request.Id);
        writer.Int(2, (long)request.Action);
        writer.String(3, request.Node);
        writer.String(4, request.Address);
        writer.String(5, request.Replaces);
        writer.Int(6, request.MaxKeyBytes);
        writer.Int(7, request.MaxValueBytes);
        writer.Int(8, request.Version);
        writer.Id(9, request.Cluster);
        return writer;
    }

    internal static MembershipRequest DecodeRequest(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new MembershipRequest(Id: m.Int(1), m.Enum<MembershipAction>(2))
        {
            Node = m.String(3),
            Address = m.String(4),
            Replaces = m.String(5),
            MaxKeyBytes = m.Int32(6),
            MaxValueBytes = m.Int32(7),
            Version = m.Int(8),
            Cluster = m.Id(9),
        };
    }

    internal static WireWriter Encode(MembershipReply reply)
    {
        var writer = new WireWriter();
        writer.Int(1, reply.Id);
        writer.Int(2, (long)reply.Status);
        writer.String(3, reply.Reason);
        if (reply.View is { } view) ClusterCodec.Write(writer, 4, view);
        writer.Int(5, (long)reply.Error);
        return writer;
    }

    internal static MembershipReply DecodeReply(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new MembershipReply(
            Id: m.Int(1), m.Enum<MembershipStatus>(2), Reason: m.OptionalString(3),
            View: m.Message(4, ClusterCodec.DecodeView))
        {
            Error = m.Enum<AccessError>(5),
        };
    }
}
