namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of <see cref="Forwarded"/> and <see cref="ForwardedWrites"/>.</summary>
internal static class ForwardingCodec
{
    /// <summary>The most bytes that forwarding adds to a message.</summary>
    internal const int Overhead = Principal.MaxNameBytes + 64;

    internal static WireWriter Encode(Forwarded forwarded)
    {
        var body = ClientCodec.Encode(forwarded.Message);
        var writer = new WireWriter(body.Length + Overhead);
        Write(writer, forwarded, body);
        return writer;
    }

    internal static WireWriter Encode(ForwardedWrites writes)
    {
        var bodies = writes.Batches.Select(batch => ClientCodec.Encode(batch.Message)).ToList();
        var writer = new WireWriter(bodies.Sum(body => body.Length + Overhead));
        for (var i = 0; i < bodies.Count; i++)
        {
            var mark = writer.Begin(1);
            Write(writer, writes.Batches[i], bodies[i]);
            writer.End(mark);
        }

        if (writes.AppliedBy is { } node) writer.String(2, node);
        return writer;
    }

    internal static Forwarded Decode(ReadOnlyMemory<byte> encoded)
    {
        var (principal, manifest, body) = (Principal.Anonymous, "", default(ReadOnlyMemory<byte>));
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: principal = PrincipalCodec.Decode(reader.Bytes()); break;
                case 2: manifest = reader.String(); break;
                case 3: body = reader.Bytes(); break;
                default: reader.Skip(); break;
            }
        }

        return manifest is "FM" or "FW" or "IQ"
            ? throw new FormatException("This message cannot be forwarded.")
            : new Forwarded(principal, ClientCodec.Decode(manifest, body));
    }

    internal static ForwardedWrites DecodeWrites(ReadOnlyMemory<byte> encoded)
    {
        var batches = new List<Forwarded>();
        string? appliedBy = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            if (field == 1) ClientLimits.Add(batches, Decode(reader.Bytes()), ClientLimits.BatchItems);
            else if (field == 2) appliedBy = reader.String();
            else reader.Skip();
        }

        return batches.TrueForAll(batch => batch.Message is WriteBatch)
            ? new ForwardedWrites(batches, appliedBy)
            : throw new FormatException("Only writes can be forwarded together.");
    }

    private static void Write(WireWriter writer, Forwarded forwarded, WireWriter body)
    {
        writer.AlwaysBytes(1, PrincipalCodec.Encode(forwarded.Principal));
        writer.String(2, ClientCodec.ManifestOf(forwarded.Message));
        writer.Bytes(3, body.Written);
    }
}
