namespace RecoverKV.Actors.State.Capture;

/// <summary>R10: consecutive keys as a checkpoint stores them, which a state transfer passes on unchanged.</summary>
/// <param name="Records">See <see cref="KeyBlock"/>.</param>
/// <param name="Count">The number of keys, at least 1.</param>
/// <param name="First">The first key.</param>
/// <param name="Last">The last key.</param>
internal sealed record KeyRow(
    ReadOnlyMemory<byte> Records, int Count, ReadOnlyMemory<byte> First, ReadOnlyMemory<byte> Last)
{
    /// <exception cref="FormatException">The records are malformed, out of order or missing.</exception>
    public static KeyRow Of(ReadOnlyMemory<byte> records)
    {
        var (count, first, last) = (0, default(Range), default(Range));
        var bytes = records.Span;
        for (var block = new KeyBlock(bytes); block.Next(); count++)
        {
            if (block.Key.SequenceCompareTo(bytes[last]) <= 0)
                throw new FormatException("the keys of a block are not in ascending order");
            var end = bytes.Length - block.Remaining.Length - block.Value.Length;
            last = (end - block.Key.Length)..end;
            if (count == 0) first = last;
        }

        return count > 0
            ? new KeyRow(records, count, records[first], records[last])
            : throw new FormatException("a key block is empty");
    }

    /// <summary>Its keys, as slices of its bytes.</summary>
    public List<KeyRecord> ToRecords()
    {
        var records = new List<KeyRecord>(Count);
        for (var block = new KeyBlock(Records.Span); block.Next();)
        {
            var value = Records.Length - block.Remaining.Length - block.Value.Length;
            records.Add(new KeyRecord(
                Records[(value - block.Key.Length)..value], Records.Slice(value, block.Value.Length), block.Fields));
        }

        return records;
    }

    /// <summary>Its first keys: as many as fit with a second copy of the last, but at least one.</summary>
    public KeyRow Cut(long maxBytes)
    {
        if (Records.Length + Last.Length <= maxBytes) return this;
        var length = 0;
        for (var block = new KeyBlock(Records.Span); block.Next(); length += block.Record.Length)
            if (length > 0 && length + block.Record.Length + block.Key.Length > maxBytes) break;
        return Of(Records[..length]);
    }
}
