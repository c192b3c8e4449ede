using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of the messages of scans. Keys and values are slices of the decoded buffer.</summary>
internal static class ScanCodec
{
    internal static WireWriter Encode(ScanRequest request)
    {
        var writer = new WireWriter(
            64 + request.Cursor.Length + request.Range.From.Length + (request.Range.To?.Length ?? 0));
        writer.Int(1, request.Id);
        writer.Int(2, (long)request.Consistency);
        writer.Bytes(3, request.Cursor.Span);
        writer.Int(4, request.MaxItems);
        writer.Id(5, request.Cluster);
        RangesCodec.Write(writer, 6, request.Range);
        writer.Bool(7, request.Reverse);
        if (request.Query is { } query) RangesCodec.Write(writer, 8, query);
        if (request.History is { } history) HistoryCodec.Write(writer, 9, history);
        return writer;
    }

    internal static ScanRequest DecodeRequest(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new ScanRequest(
            Id: m.Int(1), m.Enum<ReadConsistency>(2), Cursor: m.Bytes(3), MaxItems: m.Int32(4), Cluster: m.Id(5),
            Range: m.Message(6, RangesCodec.ReadRange), Reverse: m.Bool(7), Query: m.Message(8, RangesCodec.ReadQuery),
            History: m.Message(9, HistoryCodec.ReadQuery));
    }

    internal static WireWriter Encode(ScanReply reply)
    {
        var size = 256 + reply.Next.Length + HistoryCodec.SizeOf(reply.History);
        size += 64 * reply.Items.Count + (int)reply.ItemBytes();
        var writer = new WireWriter(size);
        writer.Int(1, reply.Id);
        writer.Int(2, (long)reply.Status);
        foreach (ref readonly var item in reply.Items.Items())
        {
            var mark = writer.Begin(3);
            writer.Bytes(1, item.Key.Bytes.Span);
            var version = writer.Begin(2);
            writer.Bytes(1, item.Value.Span);
            writer.Int(2, item.Uid);
            writer.End(version);
            var numbers = writer.Begin(3);
            writer.Int(1, item.Numbers.CreateRevision);
            writer.Int(2, item.Numbers.ModRevision);
            writer.Int(3, item.Numbers.Version);
            writer.Int(4, item.Numbers.Lease);
            writer.End(numbers);
            writer.End(mark);
        }

        writer.Bytes(4, reply.Next.Span);
        if (reply.View is { } view) ClusterCodec.Write(writer, 5, view);
        writer.String(6, reply.Text);
        writer.Int(7, reply.Uid);
        writer.Int(8, reply.Revision);
        writer.Int(9, reply.Count);
        writer.Int(10, (long)reply.Error);
        if (reply.History is { } history) HistoryCodec.Write(writer, 11, history);
        return writer;
    }

    internal static ScanReply DecodeReply(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new ScanReply(
            Id: m.Int(1), m.Enum<ReadStatus>(2), Items: m.Messages(3, DecodeItem, ClientLimits.ScanItems),
            Next: m.Bytes(4), View: m.Message(5, ClusterCodec.DecodeView), Text: m.OptionalString(6), Uid: m.Int(7),
            Revision: m.Int(8), Count: m.Int(9), m.Enum<AccessError>(10),
            History: m.Message(11, HistoryCodec.ReadPage));
    }

    private static ScanItem DecodeItem(ReadOnlyMemory<byte> encoded)
    {
        ReadOnlyMemory<byte> key = default;
        Version? version = null;
        KeyNumbers numbers = default;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: key = reader.Bytes(); break;
                case 2: version = WritesCodec.DecodeVersion(reader.Bytes()); break;
                case 3: numbers = DecodeNumbers(reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }

        return new ScanItem(
            new Key(key), version ?? throw new FormatException("The item has no version."), numbers);
    }

    private static KeyNumbers DecodeNumbers(ReadOnlyMemory<byte> encoded)
    {
        long created = 0, modified = 0, version = 0, lease = 0;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: created = reader.Int(); break;
                case 2: modified = reader.Int(); break;
                case 3: version = reader.Int(); break;
                case 4: lease = reader.Int(); break;
                default: reader.Skip(); break;
            }
        }

        return new KeyNumbers(created, modified, version, lease);
    }
}
