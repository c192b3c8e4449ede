using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>R13: one change of a key, with the record that it replaced.</summary>
/// <param name="Revision">The revision that it is part of.</param>
/// <param name="Key">The key.</param>
/// <param name="Before">The previous record; null if the key was absent.</param>
internal readonly record struct Change(long Revision, Key Key, KeyRecord? Before)
{
    /// <summary>
    /// Decodes the change at the start of the bytes, in the format that <see cref="History"/> writes.
    /// </summary>
    /// <exception cref="FormatException">It is malformed.</exception>
    public static Change Read(ReadOnlyMemory<byte> bytes)
    {
        var rest = bytes.Span;
        var extent = Measure(rest);
        var revision = Varint.Next(ref rest);
        var key = bytes.Slice(extent.KeyAt, extent.KeyLength);
        if (extent.FieldsAt == extent.Length) return new Change(revision, new Key(key), null);
        rest = bytes.Span[extent.FieldsAt..extent.Length];
        var fields = RecordFields.Next(ref rest);
        var value = bytes[(extent.Length - rest.Length)..extent.Length];
        return new Change(revision, new Key(key), new KeyRecord(key, value, fields));
    }

    /// <summary>Locates the parts of the change at the start of the bytes.</summary>
    /// <exception cref="FormatException">It is malformed.</exception>
    public static ChangeExtent Measure(ReadOnlySpan<byte> bytes)
    {
        var rest = bytes;
        Varint.Next(ref rest);
        var keyLength = Within(Varint.Next(ref rest), rest);
        var keyAt = bytes.Length - rest.Length;
        rest = rest[keyLength..];
        // One more than the length of the value; 0 if there was no record.
        var value = Varint.Next(ref rest);
        var fieldsAt = bytes.Length - rest.Length;
        if (value == 0) return new ChangeExtent(keyAt, keyLength, fieldsAt, fieldsAt);
        for (var i = 0; i < RecordFields.Count; i++) Varint.Next(ref rest);
        return new ChangeExtent(keyAt, keyLength, fieldsAt, bytes.Length - rest.Length + Within(value - 1, rest));
    }

    private static int Within(long length, ReadOnlySpan<byte> rest) =>
        (ulong)length <= (ulong)rest.Length ? (int)length
        : throw new FormatException("a change in the key history is truncated");
}

/// <summary>The offsets within an encoded <see cref="Change"/>.</summary>
/// <param name="KeyAt">The offset of the key.</param>
/// <param name="KeyLength">Its length.</param>
/// <param name="FieldsAt">The offset of the previous record's fields, which its value follows; the total length if the
/// key was absent.</param>
/// <param name="Length">The total length.</param>
internal readonly record struct ChangeExtent(int KeyAt, int KeyLength, int FieldsAt, int Length);
