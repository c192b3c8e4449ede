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
        WriteHead(writer, forwarded);
        writer.Bytes(3, body.Written);
        return writer;
    }

    internal static WireWriter Encode(ForwardedWrites writes)
    {
        var writer = new WireWriter(
            writes.Batches.Sum(batch => Overhead + (batch.Message is WriteBatch body ? WritesCodec.SizeOf(body) : 0)));
        Write(writer, writes);
        return writer;
    }

    internal static void Write(WireWriter writer, ForwardedWrites writes)
    {
        foreach (var forwarded in writes.Batches.Items())
        {
            var mark = writer.Begin(1);
            WriteHead(writer, forwarded);
            if (forwarded.Message is WriteBatch { Requests.Count: > 0 } batch)
            {
                var body = writer.Begin(3);
                WritesCodec.Write(writer, batch);
                writer.End(body);
            }
            else
            {
                writer.Bytes(3, ClientCodec.Encode(forwarded.Message).Written);
            }

            writer.End(mark);
        }

        writer.String(2, writes.AppliedBy);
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
                case 2: manifest = reader.Name(); break;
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
        var batches = new List<Forwarded>(1);
        string? appliedBy = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            if (field == 1) ClientLimits.Add(batches, Decode(reader.Bytes()), ClientLimits.BatchItems);
            else if (field == 2) appliedBy = reader.Name();
            else reader.Skip();
        }

        return batches.TrueForAll(batch => batch.Message is WriteBatch)
            ? new ForwardedWrites(batches, appliedBy)
            : throw new FormatException("Only writes can be forwarded together.");
    }

    private static void WriteHead(WireWriter writer, Forwarded forwarded)
    {
        writer.AlwaysBytes(1, PrincipalCodec.Encode(forwarded.Principal));
        writer.String(2, ClientCodec.ManifestOf(forwarded.Message));
    }
}
