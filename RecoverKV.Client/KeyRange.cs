namespace RecoverKV.Client;

/// <summary>
/// A range of keys in byte order, with an inclusive start and an exclusive end. The default value contains all keys.
/// Ranges are immutable and thread-safe. Do not modify the memory that a range wraps.
/// </summary>
public readonly struct KeyRange
{
    private KeyRange(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to) => (From, To) = (from, to);

    /// <summary>The range that contains all keys.</summary>
    public static KeyRange All => default;

    /// <summary>The inclusive start of the range. If it is empty, the range has no lower bound.</summary>
    public ReadOnlyMemory<byte> From { get; }

    /// <summary>The exclusive end of the range, or null if the range has no upper bound.</summary>
    public ReadOnlyMemory<byte>? To { get; }

    /// <summary>
    /// Creates the range of keys from <paramref name="from"/> up to, but not including, <paramref name="to"/>.
    /// </summary>
    /// <param name="from">The inclusive start, or null for no lower bound.</param>
    /// <param name="to">The exclusive end, or null for no upper bound.</param>
    /// <exception cref="ArgumentException">The end sorts before the start.</exception>
    public static KeyRange Between(Key? from, Key? to)
    {
        if (from is { } first && to is { } end && end < first)
            throw new ArgumentException($"The end of the range ({end}) is before its start ({first}).", nameof(to));
        return new KeyRange(from?.Bytes ?? default, to?.Bytes);
    }

    /// <summary>Creates the range of all keys that start with <paramref name="prefix"/>.</summary>
    public static KeyRange Prefix(Key prefix)
    {
        var bytes = prefix.Bytes.Span;
        // The lowest above all of them: what ends with 0xFF has none of its length.
        var length = bytes.Length;
        while (length > 0 && bytes[length - 1] == 0xFF) length--;
        if (length == 0) return new KeyRange(prefix.Bytes, null);
        var end = bytes[..length].ToArray();
        end[^1]++;
        return new KeyRange(prefix.Bytes, end);
    }

    /// <summary>Creates the range that contains only <paramref name="key"/>.</summary>
    public static KeyRange Only(Key key) => new(key.Bytes, After(key));

    /// <summary>Returns whether the range contains <paramref name="key"/>.</summary>
    public bool Contains(Key key) => IsAtOrAboveFrom(key.Bytes.Span) && IsBelowTo(key.Bytes.Span);

    /// <summary>What is left of it behind a key, in the direction of a scan.</summary>
    internal KeyRange After(Key key, bool reverse)
    {
        if (reverse)
            return To is { } to && to.Span.SequenceCompareTo(key.Bytes.Span) <= 0
                ? this
                : new KeyRange(From, key.Bytes);
        if (From.Span.SequenceCompareTo(key.Bytes.Span) > 0) return this;
        return new KeyRange(After(key), To);
    }

    // The lowest key above it.
    private static byte[] After(Key key)
    {
        var next = new byte[key.Length + 1];
        key.Bytes.CopyTo(next);
        return next;
    }

    /// <summary>Its one key, if it can have no other.</summary>
    internal Key? Single =>
        To is { } to && to.Length == From.Length + 1 && to.Span[^1] == 0 && to.Span.StartsWith(From.Span)
            ? (Key?)new Key(From)
            : null;

    /// <summary>Whether it is all keys that begin as its first one.</summary>
    internal bool IsPrefix => From.IsEmpty ? To is null : Prefix(new Key(From)) is var prefix
        && (To is { } to ? prefix.To is { } end && end.Span.SequenceEqual(to.Span) : prefix.To is null);

    /// <summary>Whether both ranges have the same bounds, byte by byte.</summary>
    internal bool HasBoundsOf(KeyRange other) => From.Span.SequenceEqual(other.From.Span)
        && (To is { } to ? other.To is { } end && to.Span.SequenceEqual(end.Span) : other.To is null);

    /// <summary>The size of its bounds.</summary>
    internal long Bytes => (long)From.Length + (To?.Length ?? 0);

    internal KeyRange Detach() => To is { } to ? new(From.ToArray(), to.ToArray()) : new(From.ToArray(), null);

    internal static KeyRange OfBounds(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to) => new(from, to);

    internal bool IsAtOrAboveFrom(ReadOnlySpan<byte> key) => key.SequenceCompareTo(From.Span) >= 0;

    internal bool IsBelowTo(ReadOnlySpan<byte> key) => To is not { } to || key.SequenceCompareTo(to.Span) < 0;

    /// <summary>Whether no key can be in it.</summary>
    internal bool IsEmpty => To is { } to && to.Span.SequenceCompareTo(From.Span) <= 0;
}
