using RecoverKV.Client.Wire;

namespace RecoverKV.Client.Contracts;

/// <summary>The wire format of reads of the key history. Keys and values are slices of the decoded buffer.</summary>
internal static class HistoryCodec
{
    /// <summary>An upper bound of the encoded size.</summary>
    internal static int SizeOf(HistoryEntry entry) => 80 + entry.FirstKey.Length + 3 * (entry.User?.Length ?? 0);

    /// <summary>An upper bound of the encoded size.</summary>
    internal static int SizeOf(KeyChange change) =>
        144 + change.Key.Length + (change.Before?.Value.Length ?? 0) + (change.After?.Value.Length ?? 0);

    /// <summary>An upper bound of the encoded size of a page's lists and last key.</summary>
    internal static int SizeOf(HistoryPage? page) =>
        page is null ? 0 : page.LastKey.Length + page.Entries.Sum(SizeOf) + page.Changes.Sum(SizeOf);

    internal static void Write(WireWriter writer, int field, HistoryQuery query)
    {
        var mark = writer.Begin(field);
        writer.Int(1, (long)query.Question);
        writer.Int(2, query.After);
        writer.Int(3, query.UpTo);
        writer.Int(4, query.Limit);
        writer.Bool(5, query.KeysOnly);
        writer.Int(6, query.Time);
        writer.Bool(7, query.AsWriter);
        writer.End(mark);
    }

    internal static HistoryQuery ReadQuery(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new HistoryQuery(
            m.Enum<HistoryQuestion>(1), After: m.Int(2), UpTo: m.Int(3), Limit: m.Int32(4), KeysOnly: m.Bool(5),
            Time: m.Int(6))
        {
            AsWriter = m.Bool(7),
        };
    }

    internal static void Write(WireWriter writer, int field, HistoryPage page)
    {
        var mark = writer.Begin(field);
        writer.Int(1, page.OldestRevision);
        writer.Int(2, page.OldestTime?.ToUnixTimeSeconds() ?? 0);
        foreach (var entry in page.Entries) Write(writer, 3, entry);
        writer.Int(4, page.Omitted);
        foreach (var change in page.Changes) Write(writer, 5, change);
        writer.Bool(6, page.More);
        writer.Bytes(7, page.LastKey.Bytes.Span);
        writer.Int(8, page.Earliest);
        writer.Int(9, page.Latest);
        var room = writer.Begin(10);
        writer.Int(1, page.Room.Bytes);
        writer.Int(3, page.Room.KeepSeconds);
        writer.Bool(4, page.Room.IsOutgrown);
        writer.Bool(5, page.Room.FreeBytes is not null);
        writer.Int(6, page.Room.FreeBytes ?? 0);
        writer.End(room);
        writer.Int(11, page.Compacted);
        writer.End(mark);
    }

    internal static HistoryPage ReadPage(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var room = new WireMessage(m.Bytes(10));
        return new HistoryPage
        {
            OldestRevision = m.Int(1),
            OldestTime = TimeOf(m.Int(2)),
            Entries = m.Messages(3, ReadEntry, ClientLimits.ScanItems),
            Omitted = m.Int(4),
            Changes = m.Messages(5, ReadChange, ClientLimits.ScanItems),
            More = m.Bool(6),
            LastKey = new Key(m.Bytes(7)),
            Earliest = m.Int(8),
            Latest = m.Int(9),
            Room = new(Bytes: room.Int(1), KeepSeconds: room.Int(3))
            {
                IsOutgrown = room.Bool(4),
                FreeBytes = room.Bool(5) ? room.Int(6) : null,
            },
            Compacted = m.Int(11),
        };
    }

    /// <summary>The time for Unix seconds; null for 0, and for a number that is out of range.</summary>
    internal static DateTimeOffset? TimeOf(long seconds) =>
        seconds > 0 && seconds <= DateTimeOffset.MaxValue.ToUnixTimeSeconds()
            ? DateTimeOffset.FromUnixTimeSeconds(seconds)
            : null;

    private static void Write(WireWriter writer, int field, HistoryEntry entry)
    {
        var mark = writer.Begin(field);
        writer.Int(1, entry.Revision);
        writer.Int(2, entry.Time?.ToUnixTimeSeconds() ?? 0);
        writer.String(3, entry.User);
        writer.Int(4, (long)entry.Cause);
        writer.Int(5, entry.Created);
        writer.Int(6, entry.Changed);
        writer.Int(7, entry.Deleted);
        writer.Bytes(8, entry.FirstKey.Bytes.Span);
        writer.Int(9, (long)entry.Author);
        writer.End(mark);
    }

    private static HistoryEntry ReadEntry(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        return new HistoryEntry(
            Revision: m.Int(1), TimeOf(m.Int(2)), User: m.OptionalString(3), m.Enum<ChangeCause>(4), Created: m.Int(5),
            Changed: m.Int(6), Deleted: m.Int(7), new Key(m.Bytes(8)))
        {
            Author = m.Enum<ChangeAuthor>(9),
        };
    }

    // A frame holds two values of the largest size, but the largest key only once.
    private static void Write(WireWriter writer, int field, KeyChange change)
    {
        var mark = writer.Begin(field);
        writer.Bytes(1, change.Key.Bytes.Span);
        if (change.Before is { } before) RangesCodec.Write(writer, 2, before with { Key = default });
        if (change.After is { } after) RangesCodec.Write(writer, 3, after with { Key = default });
        writer.End(mark);
    }

    private static KeyChange ReadChange(ReadOnlyMemory<byte> encoded)
    {
        var m = new WireMessage(encoded);
        var key = new Key(m.Bytes(1));
        return new KeyChange(key, m.Has(2) ? Read(m.Bytes(2)) : null, m.Has(3) ? Read(m.Bytes(3)) : null);

        KeyValue Read(ReadOnlyMemory<byte> version) => RangesCodec.ReadKeyValue(version) with { Key = key };
    }
}
