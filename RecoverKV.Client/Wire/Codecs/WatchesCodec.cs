namespace RecoverKV.Client.Contracts;

/// <summary>The wire form of the messages of watches. Keys and values are slices of the decoded buffer.
/// Stateless.</summary>
internal static class WatchesCodec
{
    internal static WireWriter Encode(WatchRequest request)
    {
        var writer = new WireWriter(64 + request.Range.From.Length + (request.Range.To?.Length ?? 0));
        writer.Int(1, request.Id);
        RangesCodec.Write(writer, 2, request.Range);
        writer.Int(3, request.From);
        writer.Bool(4, request.Previous);
        writer.Bool(5, request.WithoutPuts);
        writer.Bool(6, request.WithoutDeletes);
        writer.Id(7, request.Cluster);
        return writer;
    }

    internal static WatchRequest DecodeRequest(ReadOnlyMemory<byte> encoded)
    {
        long id = 0, from = 0;
        var range = KeyRange.All;
        bool previous = false, withoutPuts = false, withoutDeletes = false;
        var cluster = Guid.Empty;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: id = reader.Int(); break;
                case 2: range = RangesCodec.ReadRange(reader.Bytes()); break;
                case 3: from = reader.Int(); break;
                case 4: previous = reader.Bool(); break;
                case 5: withoutPuts = reader.Bool(); break;
                case 6: withoutDeletes = reader.Bool(); break;
                case 7: cluster = reader.Id(); break;
                default: reader.Skip(); break;
            }
        }

        return new WatchRequest(id, range, from, previous, withoutPuts, withoutDeletes, cluster);
    }

    internal static WireWriter Encode(CancelWatch request)
    {
        var writer = new WireWriter(16);
        writer.Int(1, request.Id);
        return writer;
    }

    internal static CancelWatch DecodeCancel(ReadOnlyMemory<byte> encoded)
    {
        long id = 0;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            if (field == 1) id = reader.Int();
            else reader.Skip();
        }

        return new CancelWatch(id);
    }

    internal static WireWriter Encode(WatchReplies replies)
    {
        var size = 256;
        foreach (var answer in replies.Answers)
        {
            size += 32;
            foreach (var change in answer.Changes) size += SizeOf(change);
        }

        var writer = new WireWriter(size);
        foreach (var answer in replies.Answers)
        {
            var mark = writer.Begin(1);
            writer.Int(1, answer.Id);
            writer.Int(2, (long)answer.Status);
            foreach (var change in answer.Changes)
            {
                var inner = writer.Begin(3);
                RangesCodec.Write(writer, 1, change.Item);
                if (change.Previous is { } previous) RangesCodec.Write(writer, 2, previous);
                writer.End(inner);
            }

            writer.Int(4, answer.Revision);
            writer.String(5, answer.Text);
            writer.Int(6, (long)answer.Error);
            writer.End(mark);
        }

        if (replies.View is { } view) ClusterCodec.Write(writer, 2, view);
        return writer;
    }

    /// <summary>Roughly the bytes that a change takes on the wire.</summary>
    internal static int SizeOf(in WatchChange change) =>
        8 + RangesCodec.SizeOf(change.Item) + (change.Previous is { } previous ? RangesCodec.SizeOf(previous) : 0);

    internal static WatchReplies DecodeReplies(ReadOnlyMemory<byte> encoded)
    {
        var answers = new List<WatchAnswer>();
        ClusterView? view = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: ClientLimits.Add(answers, DecodeAnswer(reader.Bytes()), ClientLimits.BatchItems); break;
                case 2: view = ClusterCodec.DecodeView(reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }

        return new WatchReplies(answers, view);
    }

    private static WatchAnswer DecodeAnswer(ReadOnlyMemory<byte> encoded)
    {
        long id = 0, revision = 0;
        var status = WatchStatus.Done;
        List<WatchChange>? changes = null;
        string? text = null;
        var error = AccessError.None;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: id = reader.Int(); break;
                case 2: status = reader.WatchStatus(); break;
                case 3: (changes ??= new(1)).Add(DecodeChange(reader.Bytes())); break;
                case 4: revision = reader.Int(); break;
                case 5: text = reader.OptionalString(); break;
                case 6: error = reader.AccessError(); break;
                default: reader.Skip(); break;
            }
        }

        return new WatchAnswer(id, status, changes is null ? [] : changes, revision, text) { Error = error };
    }

    private static WatchChange DecodeChange(ReadOnlyMemory<byte> encoded)
    {
        KeyValue? item = null, previous = null;
        var reader = new WireReader(encoded);
        while (reader.Next() is var field and not 0)
        {
            switch (field)
            {
                case 1: item = RangesCodec.ReadKeyValue(reader.Bytes()); break;
                case 2: previous = RangesCodec.ReadKeyValue(reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }

        return new WatchChange(item ?? throw new FormatException("A change has no key."), previous);
    }
}
