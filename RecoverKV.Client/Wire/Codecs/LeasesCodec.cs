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
        long id = 0;
        var question = LeaseQuestion.KeepAlive;
        var leases = new List<long>();
        var cluster = Guid.Empty;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: id = reader.Int(); break;
                case 2: question = reader.LeaseQuestion(); break;
                case 3: ClientLimits.Add(leases, reader.Int(), ClientLimits.BatchItems); break;
                case 4: cluster = reader.Id(); break;
                default: reader.Skip(); break;
            }
        }

        return new LeaseRequest(id, question, leases, cluster);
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
        long id = 0;
        var status = ReadStatus.Done;
        var leases = new List<LeaseState>();
        ClusterView? view = null;
        string? text = null;
        var error = AccessError.None;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: id = reader.Int(); break;
                case 2: status = reader.ReadStatus(); break;
                case 3: ClientLimits.Add(leases, DecodeState(reader.Bytes()), ClientLimits.BatchItems); break;
                case 4: view = ClusterCodec.DecodeView(reader.Bytes()); break;
                case 5: error = reader.AccessError(); break;
                case 6: text = reader.OptionalString(); break;
                default: reader.Skip(); break;
            }
        }

        return new LeaseReply(id, status, leases, view) { Error = error, Text = text };
    }

    private static LeaseState DecodeState(ReadOnlyMemory<byte> encoded)
    {
        long lease = 0, timeToLive = 0, left = 0;
        List<Key>? keys = null;
        var more = false;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: lease = reader.Int(); break;
                case 2: timeToLive = reader.Int(); break;
                case 3: left = reader.Int(); break;
                case 4: (keys ??= []).Add(new Key(reader.Bytes())); break;
                case 5: more = reader.Bool(); break;
                default: reader.Skip(); break;
            }
        }

        return new LeaseState(lease, timeToLive, left, keys is null ? [] : keys, more);
    }
}
