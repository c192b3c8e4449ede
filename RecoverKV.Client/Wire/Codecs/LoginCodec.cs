using RecoverKV.Client.Wire;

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
        var m = new WireMessage(encoded);
        return new LoginRequest
        {
            Name = m.String(1),
            Password = m.String(2),
            Token = m.String(3),
            ActsAs = m.Message(4, PrincipalCodec.Decode),
            Proof = m.Bytes(5),
        };
    }

    internal static WireWriter Encode(LoginReply reply)
    {
        var writer = new WireWriter();
        writer.Int(1, (long)reply.Status);
        writer.String(2, reply.Token);
        writer.String(3, reply.Text);
        return writer;
    }

    internal static LoginReply DecodeReply(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new LoginReply(m.Enum<LoginStatus>(1), Token: m.String(2), Text: m.OptionalString(3));
    }
}
