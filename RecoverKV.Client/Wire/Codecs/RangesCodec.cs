using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of ranges, of what is asked of them, and of keys with their numbers. Keys and values are
/// slices of the decoded buffer. Stateless.</summary>
internal static class RangesCodec
{
    /// <summary>All keys are an absent field.</summary>
    internal static void Write(WireWriter writer, int field, KeyRange range)
    {
        if (range.From.IsEmpty && range.To is null) return;
        var mark = writer.Begin(field);
        writer.Bytes(1, range.From.Span);
        if (range.To is { } end) writer.AlwaysBytes(2, end.Span);
        writer.End(mark);
    }

    internal static KeyRange ReadRange(ReadOnlyMemory<byte> encoded)
    {
        ReadOnlyMemory<byte> from = default;
        ReadOnlyMemory<byte>? to = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: from = reader.Bytes(); break;
                case 2: to = reader.Bytes(); break;
                default: reader.Skip(); break;
            }
        }

        return KeyRange.OfBounds(from, to);
    }

    internal static void Write(WireWriter writer, int field, RangeQuery query)
    {
        var mark = writer.Begin(field);
        Write(writer, 1, query.Range);
        writer.Int(2, query.Limit);
        writer.Int(3, query.Revision);
        writer.Int(4, (long)query.SortBy);
        writer.Bool(5, query.Descending);
        writer.Bool(6, query.KeysOnly);
        writer.Bool(7, query.CountOnly);
        writer.Int(8, query.MinModRevision);
        writer.Int(9, query.MaxModRevision);
        writer.Int(10, query.MinCreateRevision);
        writer.Int(11, query.MaxCreateRevision);
        writer.End(mark);
    }

    internal static RangeQuery ReadQuery(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new RangeQuery
        {
            Range = m.Message(1, ReadRange),
            Limit = m.Int(2),
            Revision = m.Int(3),
            SortBy = m.Enum<SortTarget>(4),
            Descending = m.Bool(5),
            KeysOnly = m.Bool(6),
            CountOnly = m.Bool(7),
            MinModRevision = m.Int(8),
            MaxModRevision = m.Int(9),
            MinCreateRevision = m.Int(10),
            MaxCreateRevision = m.Int(11),
        };
    }

    /// <summary>Roughly the bytes that it takes on the wire.</summary>
    internal static int SizeOf(KeyValue item) => item.Key.Length + item.Value.Length + 64;

    /// <inheritdoc cref="SizeOf(KeyValue)"/>
    internal static long SizeOf(TransactionOutcome? transaction)
    {
        if (transaction is null) return 0;
        long size = 16;
        foreach (var outcome in transaction.Outcomes)
        {
            size += 16 + SizeOf(outcome.Transaction);
            foreach (var item in outcome.Items) size += SizeOf(item);
        }

        return size;
    }

    internal static void Write(WireWriter writer, int field, KeyValue item)
    {
        var mark = writer.Begin(field);
        writer.Bytes(1, item.Key.Bytes.Span);
        writer.Bytes(2, item.Value.Span);
        writer.Int(3, item.CreateRevision);
        writer.Int(4, item.ModRevision);
        writer.Int(5, item.Version);
        writer.Int(6, item.Lease);
        writer.Int(7, item.Uid);
        writer.End(mark);
    }

    internal static KeyValue ReadKeyValue(ReadOnlyMemory<byte> encoded)
    {
        ReadOnlyMemory<byte> key = default, value = default;
        long created = 0, modified = 0, version = 0, lease = 0, uid = 0;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: key = reader.Bytes(); break;
                case 2: value = reader.Bytes(); break;
                case 3: created = reader.Int(); break;
                case 4: modified = reader.Int(); break;
                case 5: version = reader.Int(); break;
                case 6: lease = reader.Int(); break;
                case 7: uid = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return new KeyValue(new Key(key), value, created, modified, version, lease, uid);
    }
}
