using System.Buffers.Binary;

namespace RecoverKV.Actors.State;

/// <summary>
/// R10: iterates over the records in one row of a checkpoint, without copying. A record consists of the key length and
/// value length (four bytes each), the length of its <see cref="RecordFields"/> (one byte), those fields, the key and
/// the value.
/// </summary>
/// <param name="bytes">The records of the row.</param>
internal ref struct KeyBlock(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _remaining = bytes;
    private ReadOnlySpan<byte> _numbers;

    // The size of the three lengths.
    private const int Head = 2 * sizeof(int) + 1;

    /// <summary>The maximum size of a record without its key and value.</summary>
    public const int MaxNumbers = Head + RecordFields.MaxBytes;

    /// <summary>The current key.</summary>
    public ReadOnlySpan<byte> Key { get; private set; }

    /// <summary>The current value.</summary>
    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>The other fields, decoded on each access.</summary>
    public readonly RecordFields Fields => RecordFields.Read(_numbers);

    /// <summary>The whole encoded record.</summary>
    public ReadOnlySpan<byte> Record { get; private set; }

    /// <summary>The records after the current one.</summary>
    public readonly ReadOnlySpan<byte> Remaining => _remaining;

    /// <summary>Advances to the next record, if there is one.</summary>
    /// <exception cref="FormatException">The bytes are not valid records.</exception>
    public bool Next()
    {
        if (_remaining.IsEmpty) return false;
        if (_remaining.Length < Head) throw Torn();
        var key = BinaryPrimitives.ReadInt32LittleEndian(_remaining);
        var value = BinaryPrimitives.ReadInt32LittleEndian(_remaining[sizeof(int)..]);
        var numbers = _remaining[Head - 1];
        if (key < 0 || value < 0 || (long)Head + numbers + key + value > _remaining.Length) throw Torn();
        Record = _remaining[..(Head + numbers + key + value)];
        _numbers = Record.Slice(Head, numbers);
        Key = Record.Slice(Head + numbers, key);
        Value = Record[(Head + numbers + key)..];
        _remaining = _remaining[Record.Length..];
        return true;
    }

    private static FormatException Torn() => new("a key block ends in the middle of a record");

    /// <summary>Writes a record and returns its length.</summary>
    public static int Write(Span<byte> to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to, key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(to[sizeof(int)..], value.Length);
        var numbers = fields.Write(to[Head..]);
        to[Head - 1] = (byte)numbers;
        key.CopyTo(to[(Head + numbers)..]);
        value.CopyTo(to[(Head + numbers + key.Length)..]);
        return Head + numbers + key.Length + value.Length;
    }
}
