namespace RecoverKV.Client.Contracts;

/// <summary>The wire format of <see cref="PoolRequest"/> and <see cref="PoolReply"/>.</summary>
internal static class PoolCodec
{
    internal static WireWriter Encode(long id, ReadOnlyMemory<byte> body)
    {
        var writer = new WireWriter();
        writer.Int(1, id);
        writer.Bytes(2, body.Span);
        return writer;
    }

    internal static IClientMessage Decode(ReadOnlyMemory<byte> encoded, bool isRequest)
    {
        var (id, body) = (0L, ReadOnlyMemory<byte>.Empty);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: id = reader.Int(); break;
                case 2: body = reader.Bytes(); break;
                default: reader.Skip(); break;
            }
        }

        return isRequest ? new PoolRequest(id, body) : new PoolReply(id, body);
    }
}
