using RecoverKV.Client.Wire;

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
        var m = new WireMessage(encoded);
        return new WatchRequest(
            Id: m.Int(1), Range: m.Message(2, RangesCodec.ReadRange), From: m.Int(3), Previous: m.Bool(4),
            WithoutPuts: m.Bool(5), WithoutDeletes: m.Bool(6), Cluster: m.Id(7));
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
            foreach (var change in answer.Changes) Write(writer, change);
            writer.Int(4, answer.Revision);
            writer.String(5, answer.Text);
            writer.Int(6, (long)answer.Error);
            writer.End(mark);
        }

        if (replies.View is { } view) ClusterCodec.Write(writer, 2, view);
        return writer;
    }

    private static void Write(WireWriter writer, in WatchChange change)
    {
        if (change.Shared?.Native is { } encoded)
        {
            writer.Raw(encoded);
            return;
        }

        var (start, mark) = (writer.Length, writer.Begin(3));
        RangesCodec.Write(writer, 1, change.Item);
        if (change.Previous is { } previous) RangesCodec.Write(writer, 2, previous);
        writer.End(mark);
        change.Shared?.Native = writer.Written[start..].ToArray();
    }

    /// <summary>Roughly the bytes that a change takes on the wire.</summary>
    internal static int SizeOf(in WatchChange change) =>
        8 + RangesCodec.SizeOf(change.Item) + (change.Previous is { } previous ? RangesCodec.SizeOf(previous) : 0);

    internal static WatchReplies DecodeReplies(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new WatchReplies(
            m.Messages(1, DecodeAnswer, ClientLimits.BatchItems), m.Message(2, ClusterCodec.DecodeView));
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

        return new WatchAnswer(id, status, changes is null ? [] : changes, revision, text, error);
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
