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
        var request = new MembershipRequest(0, MembershipAction.List);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: request = request with { Id = reader.Int() }; break;
                case 2: request = request with { Action = reader.MembershipAction() }; break;
                case 3: request = request with { Node = reader.String() }; break;
                case 4: request = request with { Address = reader.String() }; break;
                case 5: request = request with { Replaces = reader.String() }; break;
                case 6: request = request with { MaxKeyBytes = reader.Int32() }; break;
                case 7: request = request with { MaxValueBytes = reader.Int32() }; break;
                case 8: request = request with { Version = reader.Int() }; break;
                case 9: request = request with { Cluster = reader.Id() }; break;
                default: reader.Skip(); break;
            }
        }

        return request;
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
        var reply = new MembershipReply(0, MembershipStatus.Done);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: reply = reply with { Id = reader.Int() }; break;
                case 2: reply = reply with { Status = reader.MembershipStatus() }; break;
                case 3: reply = reply with { Reason = reader.OptionalString() }; break;
                case 4: reply = reply with { View = ClusterCodec.DecodeView(reader.Bytes()) }; break;
                case 5: reply = reply with { Error = reader.AccessError() }; break;
                default: reader.Skip(); break;
            }
        }

        return reply;
    }
}
