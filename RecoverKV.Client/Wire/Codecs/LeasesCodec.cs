using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of the messages about leases. Keys are slices of the decoded buffer. Stateless.</summary>
internal static class LeasesCodec
{
    internal static WireWriter Encode(LeaseRequest request)
    {
        var writer = new WireWriter(48 + 12 * request.Leases.Count);
        writer.Int(1, request.Id);
        writer.Int(2, (long)request.Question);
        foreach (var lease in request.Leases) writer.AlwaysInt(3, lease);
        writer.Id(4, request.Cluster);
        return writer;
    }

    internal static LeaseRequest DecodeRequest(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new LeaseRequest(
            Id: m.Int(1), m.Enum<LeaseQuestion>(2), Leases: m.Ints(3, ClientLimits.BatchItems), Cluster: m.Id(4));
    }

    internal static WireWriter Encode(LeaseReply reply)
    {
        var writer = new WireWriter(64 + 32 * reply.Leases.Count);
        writer.Int(1, reply.Id);
        writer.Int(2, (long)reply.Status);
        foreach (var lease in reply.Leases)
        {
            var mark = writer.Begin(3);
            writer.Int(1, lease.Lease);
            writer.Int(2, lease.TimeToLive);
            writer.Int(3, lease.Left);
            foreach (var key in lease.Keys) writer.AlwaysBytes(4, key.Bytes.Span);
            writer.Bool(5, lease.MoreKeys);
            writer.End(mark);
        }

        if (reply.View is { } view) ClusterCodec.Write(writer, 4, view);
        writer.Int(5, (long)reply.Error);
        writer.String(6, reply.Text);
        return writer;
    }

    internal static LeaseReply DecodeReply(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new LeaseReply(
            Id: m.Int(1), m.Enum<ReadStatus>(2), Leases: m.Messages(3, DecodeState, ClientLimits.BatchItems),
            View: m.Message(4, ClusterCodec.DecodeView), m.Enum<AccessError>(5), Text: m.OptionalString(6));
    }

    private static LeaseState DecodeState(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new LeaseState(
            Lease: m.Int(1), TimeToLive: m.Int(2), Left: m.Int(3), Keys: m.Messages(4, key => new Key(key)),
            MoreKeys: m.Bool(5));
    }
}
