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
        return writer;
    }

    internal static ScanRequest DecodeRequest(ReadOnlyMemory<byte> encoded)
    {
        long id = 0;
        var consistency = ReadConsistency.Linearizable;
        ReadOnlyMemory<byte> cursor = default;
        var maxItems = 0;
        var cluster = Guid.Empty;
        var range = KeyRange.All;
        var reverse = false;
        RangeQuery? query = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: id = reader.Int(); break;
                case 2: consistency = reader.ReadConsistency(); break;
                case 3: cursor = reader.Bytes(); break;
                case 4: maxItems = reader.Int32(); break;
                case 5: cluster = reader.Id(); break;
                case 6: range = RangesCodec.ReadRange(reader.Bytes()); break;
                case 7: reverse = reader.Bool(); break;
                case 8: query = RangesCodec.ReadQuery(reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }

        return new ScanRequest(id, consistency, cursor, maxItems, cluster, range, reverse, query);
    }

    internal static WireWriter Encode(ScanReply reply)
    {
        var size = 256 + reply.Next.Length;
        foreach (var item in reply.Items) size += item.Key.Length + item.Version.Value.Length + 64;
        var writer = new WireWriter(size);
        writer.Int(1, reply.Id);
        writer.Int(2, (long)reply.Status);
        foreach (var item in reply.Items)
        {
            var mark = writer.Begin(3);
            writer.Bytes(1, item.Key.Bytes.Span);
            WritesCodec.Write(writer, 2, item.Version);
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
        return writer;
    }

    internal static ScanReply DecodeReply(ReadOnlyMemory<byte> encoded)
    {
        long id = 0;
        var status = ReadStatus.Done;
        var items = new List<ScanItem>();
        ReadOnlyMemory<byte> next = default;
        ClusterView? view = null;
        string? text = null;
        var error = AccessError.None;
        long uid = 0, revision = 0, count = 0;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: id = reader.Int(); break;
                case 2: status = reader.ReadStatus(); break;
                case 3: ClientLimits.Add(items, DecodeItem(reader.Bytes()), ClientLimits.ScanItems); break;
                case 4: next = reader.Bytes(); break;
                case 5: view = ClusterCodec.DecodeView(reader.Bytes()); break;
                case 6: text = reader.OptionalString(); break;
                case 7: uid = reader.Int(); break;
                case 8: revision = reader.Int(); break;
                case 9: count = reader.Int(); break;
                case 10: error = reader.AccessError(); break;
                default: reader.Skip(); break;
            }
        }

        return new ScanReply(id, status, items, next, view, text, uid, revision, count) { Error = error };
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
