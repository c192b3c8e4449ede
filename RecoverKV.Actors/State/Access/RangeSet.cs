using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>The union of some ranges of keys. A lookup is a binary search. Immutable.</summary>
internal sealed class RangeSet
{
    // In ascending order. None overlaps or touches the next.
    private readonly KeyRange[] _ranges;

    // Their first keys as plain arrays, which the search compares faster.
    private readonly byte[][] _starts;

    public RangeSet(IEnumerable<KeyRange> ranges)
    {
        var merged = new List<KeyRange>();
        foreach (var range in ranges.Where(range => !range.IsEmpty).OrderBy(range => new Key(range.From)))
        {
            if (merged is not [.., var last] || !Reaches(last, range.From)) merged.Add(range);
            else if (!Reaches(last, range.To)) merged[^1] = KeyRange.OfBounds(last.From, range.To);
        }

        _ranges = [.. merged];
        _starts = [.. merged.Select(range => range.From.ToArray())];
    }

    /// <summary>Its ranges in ascending order.</summary>
    public IReadOnlyList<KeyRange> Ranges => _ranges;

    /// <summary>Whether it has every key.</summary>
    public bool IsAll => Covers(KeyRange.All);

    /// <summary>Returns a copy with one more range.</summary>
    public RangeSet With(KeyRange range) => new([.. _ranges, range]);

    public bool Contains(ReadOnlySpan<byte> key) => LastFrom(key) is >= 0 and var at && _ranges[at].IsBelowTo(key);

    /// <summary>Whether it has every key that this range can hold.</summary>
    public bool Covers(KeyRange range)
    {
        // No key is empty, so etcd's form of all keys, which starts at a NUL byte, covers a range without a start.
        var from = range.From.IsEmpty ? "\0"u8 : range.From.Span;
        return !range.IsBelowTo(from) || (LastFrom(from) is >= 0 and var at && Reaches(_ranges[at], range.To));
    }

    // Whether a range ends at this bound or later. A null bound is beyond all keys.
    private static bool Reaches(KeyRange range, ReadOnlyMemory<byte>? bound) =>
        range.To is not { } end || (bound is { } key && key.Span.SequenceCompareTo(end.Span) <= 0);

    // The last range that starts at this key or before it; -1 if there is none.
    private int LastFrom(ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, _ranges.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) >>> 1;
            if (key.SequenceCompareTo(_starts[middle]) >= 0) low = middle + 1;
            else high = middle - 1;
        }

        return high;
    }
}
