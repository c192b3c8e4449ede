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
}
