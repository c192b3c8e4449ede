using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of a <see cref="Principal"/>. Writes come in runs of one principal, so the last result is
/// kept. Thread-safe.</summary>
internal static class PrincipalCodec
{
    private static Pair s_encoded = new(Principal.Anonymous, []);
    private static Pair s_decoded = s_encoded;

    private sealed record Pair(Principal Principal, byte[] Bytes);

    internal static ReadOnlySpan<byte> Encode(Principal principal)
    {
        if (s_encoded is var last && ReferenceEquals(last.Principal, principal)) return last.Bytes;
        var writer = new WireWriter(32);
        writer.Int(1, (long)principal.Kind);
        writer.String(2, principal.Name);
        writer.Int(3, principal.Login);
        return (s_encoded = new Pair(principal, writer.ToArray())).Bytes;
    }

    internal static Principal Decode(ReadOnlyMemory<byte> encoded)
    {
        if (s_decoded is var last && encoded.Span.SequenceEqual(last.Bytes)) return last.Principal;
        var m = new WireMessage(encoded);
        var principal = new Principal(m.Enum<PrincipalKind>(1), Name: m.String(2), Login: m.Int(3));
        if (encoded.Length > 2 * Principal.MaxNameBytes) throw new FormatException("A principal is too long.");
        return (s_decoded = new Pair(principal, encoded.ToArray())).Principal;
    }
}
