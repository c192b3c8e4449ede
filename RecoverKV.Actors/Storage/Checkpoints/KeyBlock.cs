using System.Buffers.Binary;
using System.IO.Hashing;
using RecoverKV.Actors.State;

namespace RecoverKV.Actors.Storage;

/// <summary>
/// R10: the keys of one row of a checkpoint, back to back: the lengths of key and value in four bytes each, that of the
/// other numbers in one, these (<see cref="RecordFields"/>), key, and value. It goes over them without copies.
/// </summary>
/// <param name="bytes">All of them.</param>
internal ref struct KeyBlock(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _rest = bytes;
    private ReadOnlySpan<byte> _numbers;

    // Up to the numbers.
    private const int Head = 2 * sizeof(int) + 1;

    /// <summary>The most bytes of a record beside its key and its value.</summary>
    public const int MaxNumbers = Head + RecordFields.MaxBytes;

    /// <summary>The key that it is at.</summary>
    public ReadOnlySpan<byte> Key { get; private set; }

    /// <summary>Its value.</summary>
    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>The rest, read each time.</summary>
    public readonly RecordFields Fields => RecordFields.Read(_numbers);

    /// <summary>All of its record, as it stands in the row.</summary>
    public ReadOnlySpan<byte> Record { get; private set; }

    /// <summary>Goes to the next one, if there is any.</summary>
    /// <exception cref="FormatException">The bytes are none of records.</exception>
    public bool Next()
    {
        if (_rest.IsEmpty) return false;
        if (_rest.Length < Head) throw Torn();
        var key = BinaryPrimitives.ReadInt32LittleEndian(_rest);
        var value = BinaryPrimitives.ReadInt32LittleEndian(_rest[sizeof(int)..]);
        var numbers = _rest[Head - 1];
        if (key < 0 || value < 0 || (long)Head + numbers + key + value > _rest.Length) throw Torn();
        Record = _rest[..(Head + numbers + key + value)];
        _numbers = Record.Slice(Head, numbers);
        Key = Record.Slice(Head + numbers, key);
        Value = Record[(Head + numbers + key)..];
        _rest = _rest[Record.Length..];
        return true;
    }

    private static FormatException Torn() => new("a key block ends in the middle of a record");

    /// <summary>Copies all that are left.</summary>
    public List<KeyRecord> ToRecords()
    {
        var (bytes, records, at) = (_rest.ToArray().AsMemory(), new List<KeyRecord>(), 0);
        while (Next())
        {
            at += Record.Length;
            records.Add(new KeyRecord(
                bytes.Slice(at - Value.Length - Key.Length, Key.Length), bytes.Slice(at - Value.Length, Value.Length),
                Fields));
        }

        return records;
    }

    /// <summary>That of a row, with the key from which on it has them.</summary>
    public static ulong Checksum(ReadOnlySpan<byte> start, ReadOnlySpan<byte> records) =>
        XxHash3.HashToUInt64(records, (long)XxHash3.HashToUInt64(start));

    /// <summary>Writes a record, and says in how many bytes.</summary>
    public static int Write(Span<byte> to, in KeyRecord record)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to, record.Key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(to[sizeof(int)..], record.Value.Length);
        var numbers = record.Fields.Write(to[Head..]);
        to[Head - 1] = (byte)numbers;
        record.Key.Span.CopyTo(to[(Head + numbers)..]);
        record.Value.Span.CopyTo(to[(Head + numbers + record.Key.Length)..]);
        return Head + numbers + record.Key.Length + record.Value.Length;
    }
}
