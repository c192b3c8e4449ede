using System.Buffers.Binary;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of <see cref="WriteRequest"/> (message <c>WriteRequest</c> of recoverkv.proto): made once
/// by the client. The sequencer may append the principal, and the bytes then go unchanged through appends and
/// journals. Stateless.</summary>
internal static class WriteRequestCodec
{
    /// <summary>The size of the field that ends a log entry with its time.</summary>
    internal const int TimeBytes = 5;

    private const byte TimeTag = 7 << 3 | 5;

    /// <summary>Makes a request together with its wire form.</summary>
    public static WriteRequest Create(
        long session, long number, long lowWater, IReadOnlyList<WriteOperation> operations, bool returnPrevious = false,
        Command? command = null)
    {
        var all = operations as WriteOperation[] ?? [.. operations];
        var written = command is null
            ? all
            : [new WriteOperation(CommandCodec.KindOf(command), default, CommandCodec.Encode(command))];
        // With the exact size, the writer's buffer is the result, and the values are copied once.
        var size = WireWriter.SizeOfInt(session) + WireWriter.SizeOfInt(number) + WireWriter.SizeOfInt(lowWater)
            + (returnPrevious ? 2 : 0);
        var needsNewBuild = false;
        for (var i = 0; i < written.Length; i++)
        {
            var operation = written[i];
            size += WireWriter.SizeOfMessage(SizeOf(operation));
            needsNewBuild |= operation.Kind > OperationKind.Check;
        }

        var writer = new WireWriter(size);
        writer.Int(1, session);
        writer.Int(2, number);
        writer.Int(3, lowWater);
        for (var i = 0; i < written.Length; i++)
        {
            var operation = written[i];
            var mark = writer.Begin(4);
            writer.Int(1, (long)operation.Kind);
            writer.Bytes(2, operation.Key.Bytes.Span);
            writer.Bytes(3, operation.Value.Span);
            if (operation.ExpectedUid is { } expected) writer.AlwaysInt(4, expected);
            writer.End(mark);
        }

        writer.Bool(5, returnPrevious);
        return new WriteRequest
        {
            Session = session,
            Number = number,
            LowWater = lowWater,
            Operations = all,
            Command = command,
            NeedsNewBuild = needsNewBuild,
            ReturnPrevious = returnPrevious,
            Encoded = writer.ToArray(),
        };
    }

    /// <summary>R16: the same request, with its principal.</summary>
    internal static WriteRequest Stamp(WriteRequest request, Principal principal)
    {
        var stamp = PrincipalCodec.Encode(principal);
        var writer = new WireWriter(request.Encoded.Length + stamp.Length + 16);
        writer.Raw(request.Encoded.Span);
        writer.AlwaysBytes(6, stamp);
        return new WriteRequest
        {
            Session = request.Session,
            Number = request.Number,
            LowWater = request.LowWater,
            Operations = request.Operations,
            Command = request.Command,
            NeedsNewBuild = request.NeedsNewBuild,
            Elements = request.Elements,
            ReturnPrevious = request.ReturnPrevious,
            Principal = principal,
            Encoded = writer.Memory,
        };
    }

    /// <summary>Reads a request. Keys and values are slices of <paramref name="encoded"/>.</summary>
    /// <exception cref="FormatException">The bytes are no request.</exception>
    public static WriteRequest Decode(ReadOnlyMemory<byte> encoded) => Decode(encoded, isEntry: false);

    /// <summary>Reads a log entry: a request, which its time may follow.</summary>
    /// <exception cref="FormatException">The bytes are no request.</exception>
    internal static WriteRequest DecodeEntry(ReadOnlyMemory<byte> encoded) => Decode(encoded, isEntry: true);

    /// <summary>Writes the <see cref="TimeBytes"/> that follow the request in a log entry.</summary>
    internal static void WriteTime(Span<byte> to, uint time)
    {
        to[0] = TimeTag;
        BinaryPrimitives.WriteUInt32LittleEndian(to[1..], time);
    }

    private static WriteRequest Decode(ReadOnlyMemory<byte> encoded, bool isEntry)
    {
        var time = 0u;
        long session = 0, number = 0, lowWater = 0;
        WriteOperation[] operations = [];
        var returnPrevious = false;
        Command? command = null;
        Principal? principal = null;
        var (elements, needsNewBuild) = (0, false);
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: session = reader.Int(); break;
                case 2: number = reader.Int(); break;
                case 3: lowWater = reader.Int(); break;
                case 4:
                    var operation = DecodeOperation(reader.Bytes());
                    needsNewBuild |= operation.Kind > OperationKind.Check;
                    if (command is not null) throw new FormatException("A command must be a write's only operation.");
                    if (operation.Kind >= OperationKind.Transaction)
                    {
                        if (elements > 0) throw new FormatException("A command must be a write's only operation.");
                        command = CommandCodec.Decode(operation.Kind, operation.Value, out elements);
                        break;
                    }

                    if (elements == 0) operations = new WriteOperation[reader.Items(field, ClientLimits.Operations)];
                    operations[elements++] = operation;
                    break;
                case 5: returnPrevious = reader.Bool(); break;
                case 6: principal = PrincipalCodec.Decode(reader.Bytes()); break;
                case 7 when isEntry && reader.Position > 1 && reader.Position == encoded.Length - sizeof(uint)
                    && encoded.Span[^TimeBytes] == TimeTag:
                    time = BinaryPrimitives.ReadUInt32LittleEndian(encoded.Span[reader.Position..]);
                    reader.Skip();
                    break;
                default: reader.Skip(); break;
            }
        }

        return new WriteRequest
        {
            Session = session,
            Number = number,
            LowWater = lowWater,
            Operations = operations,
            Command = command,
            NeedsNewBuild = needsNewBuild,
            Elements = command is null ? elements : 1 + elements,
            ReturnPrevious = returnPrevious,
            Principal = principal,
            Time = time,
            Encoded = time == 0 ? encoded : encoded[..^TimeBytes],
        };
    }

    private static int SizeOf(in WriteOperation operation) =>
        WireWriter.SizeOfInt((long)operation.Kind) + WireWriter.SizeOfBytes(operation.Key.Length)
        + WireWriter.SizeOfBytes(operation.Value.Length)
        + (operation.ExpectedUid is { } expected ? Math.Max(2, WireWriter.SizeOfInt(expected)) : 0);

    private static WriteOperation DecodeOperation(ReadOnlyMemory<byte> encoded)
    {
        var kind = OperationKind.Put;
        ReadOnlyMemory<byte> key = default, value = default;
        long? expected = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: kind = reader.OperationKind(); break;
                case 2: key = reader.Bytes(); break;
                case 3: value = reader.Bytes(); break;
                case 4: expected = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return new WriteOperation(kind, new Key(key), value, expected);
    }
}
