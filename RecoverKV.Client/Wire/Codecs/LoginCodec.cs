namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of <see cref="LoginRequest"/> and <see cref="LoginReply"/>.</summary>
internal static class LoginCodec
{
    internal static WireWriter Encode(LoginRequest request)
    {
        var writer = new WireWriter();
        writer.String(1, request.Name);
        writer.String(2, request.Password);
        writer.String(3, request.Token);
        if (request.ActsAs is { } principal) writer.AlwaysBytes(4, PrincipalCodec.Encode(principal));
        writer.Bytes(5, request.Proof.Span);
        return writer;
    }

    internal static LoginRequest DecodeRequest(ReadOnlyMemory<byte> encoded)
    {
        var request = new LoginRequest();
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: request = request with { Name = reader.String() }; break;
                case 2: request = request with { Password = reader.String() }; break;
                case 3: request = request with { Token = reader.String() }; break;
                case 4: request = request with { ActsAs = PrincipalCodec.Decode(reader.Bytes()) }; break;
                case 5: request = request with { Proof = reader.Bytes() }; break;
                default: reader.Skip(); break;
            }
        }

        return request;
    }

    internal static WireWriter Encode(LoginReply reply)
    {
        var writer = new WireWriter();
        writer.Int(1, (long)reply.Status);
        writer.String(2, reply.Token);
        writer.String(3, reply.Text);
        writer.Bool(4, reply.AcceptsForwarded);
        return writer;
    }

    internal static LoginReply DecodeReply(ReadOnlyMemory<byte> encoded)
    {
        var reply = new LoginReply(LoginStatus.Done);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: reply = reply with { Status = reader.Member(LoginStatus.Unavailable) }; break;
                case 2: reply = reply with { Token = reader.String() }; break;
                case 3: reply = reply with { Text = reader.OptionalString() }; break;
                case 4: reply = reply with { AcceptsForwarded = reader.Bool() }; break;
                default: reader.Skip(); break;
            }
        }

        return reply;
    }
}
