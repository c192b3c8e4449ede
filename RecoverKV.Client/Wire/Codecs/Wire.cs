using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace RecoverKV.Client.Contracts;

/// <summary>
/// Writes the Protobuf wire format (https://protobuf.dev/programming-guides/encoding) into one growing buffer. Zero
/// numbers and empty bytes are left out, as proto3 does. Not thread-safe.
/// </summary>
internal sealed class WireWriter
{
    private byte[] _buffer;
    private int _length;

    /// <summary>An empty writer with room for <paramref name="capacity"/> bytes before it grows.</summary>
    public WireWriter(int capacity = 256) => _buffer = new byte[Math.Max(16, capacity)];

    /// <summary>Bytes written so far.</summary>
    public int Length => _length;

    /// <summary>Forgets what was written and keeps the buffer, for the next message.</summary>
    public void Clear() => _length = 0;

    /// <summary>The bytes written so far; valid until the next write.</summary>
    public ReadOnlySpan<byte> Written => _buffer.AsSpan(0, _length);

    /// <summary>The same, to keep: the writer must not be used again.</summary>
    public ReadOnlyMemory<byte> Memory => _buffer.AsMemory(0, _length);

    /// <summary>The bytes written, in an array of exactly their length; the writer must not be used again.</summary>
    public byte[] ToArray() => _length == _buffer.Length ? _buffer : _buffer.AsSpan(0, _length).ToArray();

    /// <summary>An integer field (int64, uint64, enum); left out when 0.</summary>
    public void Int(int field, long value)
    {
        if (value != 0) AlwaysInt(field, value);
    }

    /// <summary>An integer field that is written even when 0: presence matters, or it stands in a list.</summary>
    public void AlwaysInt(int field, long value)
    {
        Varint((ulong)(uint)(field << 3));
        Varint((ulong)value);
    }

    /// <summary>A bool field; left out when false.</summary>
    public void Bool(int field, bool value) => Int(field, value ? 1 : 0);

    /// <summary>A bytes field; left out when empty.</summary>
    public void Bytes(int field, ReadOnlySpan<byte> value)
    {
        if (!value.IsEmpty) AlwaysBytes(field, value);
    }

    /// <summary>A bytes or message field that is written even when empty: it stands in a list.</summary>
    public void AlwaysBytes(int field, ReadOnlySpan<byte> value)
    {
        Varint((ulong)(uint)(field << 3 | 2));
        Varint((ulong)value.Length);
        Ensure(value.Length);
        value.CopyTo(_buffer.AsSpan(_length));
        _length += value.Length;
    }

    /// <summary>A bytes field of this length, which the caller fills before the next write.</summary>
    internal Span<byte> Reserve(int field, int length)
    {
        BeginSized(field, length);
        _length += length;
        return _buffer.AsSpan(_length - length, length);
    }

    /// <summary>A string field; left out when null or empty.</summary>
    public void String(int field, string? value)
    {
        if (!string.IsNullOrEmpty(value)) AlwaysString(field, value);
    }

    /// <summary>A string field that is written even when empty: it stands in a list.</summary>
    public void AlwaysString(int field, string value) =>
        Encoding.UTF8.GetBytes(value, Reserve(field, Encoding.UTF8.GetByteCount(value)));

    /// <summary>An id, as a bytes field of 16 in big-endian order; left out when empty.</summary>
    public void Id(int field, Guid id)
    {
        if (id != Guid.Empty) AlwaysId(field, id);
    }

    /// <summary>An id that is written even when empty.</summary>
    public void AlwaysId(int field, Guid id)
    {
        Span<byte> bytes = stackalloc byte[16];
        id.TryWriteBytes(bytes, bigEndian: true, out _);
        AlwaysBytes(field, bytes);
    }

    /// <summary>Begins a message field; what is written until <see cref="End"/> is its content.</summary>
    /// <returns>A mark for <see cref="End"/>.</returns>
    public int Begin(int field)
    {
        Varint((ulong)(uint)(field << 3 | 2));
        Ensure(1);
        return ++_length;
    }

    /// <summary>Begins a message field whose content will have exactly this length. It needs no <see cref="End"/>,
    /// which would move the content.</summary>
    internal void BeginSized(int field, int length)
    {
        Varint((ulong)(uint)(field << 3 | 2));
        Varint((ulong)length);
        Ensure(length);
    }

    /// <summary>Ends the message field that <see cref="Begin"/> opened.</summary>
    public void End(int mark)
    {
        var size = _length - mark;
        var extra = VarintSize((ulong)size) - 1;
        if (extra > 0)
        {
            Ensure(extra);
            _buffer.AsSpan(mark, size).CopyTo(_buffer.AsSpan(mark + extra));
        }

        _length = mark - 1;
        Varint((ulong)size);
        _length += size;
    }

    /// <summary>Appends bytes that are already in wire format.</summary>
    public void Raw(ReadOnlySpan<byte> encoded)
    {
        Ensure(encoded.Length);
        encoded.CopyTo(_buffer.AsSpan(_length));
        _length += encoded.Length;
    }

    /// <summary>A fixed32 field, written even when 0.</summary>
    public void Fixed32(int field, uint value)
    {
        Varint((ulong)(uint)(field << 3 | 5));
        Ensure(4);
        BinaryPrimitives.WriteUInt32LittleEndian(_buffer.AsSpan(_length), value);
        _length += 4;
    }

    /// <summary>The bytes that <see cref="Int"/> writes for a field below 16.</summary>
    internal static int SizeOfInt(long value) => value == 0 ? 0 : 1 + VarintSize((ulong)value);

    /// <summary>The bytes that <see cref="Bytes"/> writes for a field below 16.</summary>
    internal static int SizeOfBytes(int length) => length == 0 ? 0 : SizeOfMessage(length);

    /// <summary>The bytes that <see cref="AlwaysBytes"/> writes for a field below 16.</summary>
    internal static int SizeOfMessage(int length) => 1 + VarintSize((ulong)length) + length;

    private static int VarintSize(ulong value) => (BitOperations.Log2(value | 1) + 7) / 7;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Varint(ulong value)
    {
        if (value < 0x80 && _length < _buffer.Length) _buffer[_length++] = (byte)value;
        else LongVarint(value);
    }

    private void LongVarint(ulong value)
    {
        Ensure(VarintSize(value));
        var (buffer, at) = (_buffer, _length);
        for (; value >= 0x80; value >>= 7) buffer[at++] = (byte)(value | 0x80);
        buffer[at] = (byte)value;
        _length = at + 1;
    }

    private void Ensure(int more)
    {
        if (_buffer.Length - _length >= more) return;
        Array.Resize(ref _buffer, Math.Max(_buffer.Length * 2, _length + more));
    }
}

/// <summary>
/// Reads the Protobuf wire format. Bytes come as slices of the buffer, not as copies. A malformed buffer throws
/// <see cref="FormatException"/>; fields that the caller does not know are skipped with <see cref="Skip"/>.
/// </summary>
internal ref struct WireReader
{
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    // Recent results of Name, by their hash. Threads may overwrite each other's, which costs only an allocation.
    private static readonly string?[] Names = new string?[256];
    private readonly ReadOnlyMemory<byte> _memory;
    private readonly ReadOnlySpan<byte> _span;
    private int _position;
    private int _wireType;

    /// <summary>Reads <paramref name="memory"/> from its begin to its end.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public WireReader(ReadOnlyMemory<byte> memory)
    {
        _memory = memory;
        _span = memory.Span;
        _position = 0;
        _wireType = 0;
    }

    /// <summary>How many bytes have been read.</summary>
    internal readonly int Position => _position;

    /// <summary>The number of the next field, or 0 at the end.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Next()
    {
        if (_position == _span.Length) return 0;
        var tag = Varint();
        _wireType = (int)(tag & 7);
        var field = tag >> 3;
        return field is > 0 and < 1 << 29 ? (int)field : throw Malformed("field number");
    }

    /// <summary>The value of an integer field.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public long Int()
    {
        if (_wireType != 0) throw Malformed("integer");
        return (long)Varint();
    }

    /// <summary>The value of an integer field that must fit 32 bits.</summary>
    public int Int32()
    {
        var value = Int();
        return value is >= int.MinValue and <= int.MaxValue ? (int)value : throw Malformed("32-bit integer");
    }

    /// <summary>The value of a bool field.</summary>
    public bool Bool() => Int() != 0;

    /// <summary>The value of a bytes or message field: a slice of the buffer.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlyMemory<byte> Bytes()
    {
        if (_wireType != 2) throw Malformed("bytes");
        var length = Varint();
        if (length > (ulong)(_span.Length - _position)) throw Malformed("length");
        var slice = _memory.Slice(_position, (int)length);
        _position += (int)length;
        return slice;
    }

    /// <summary>The value of a string field, which must be valid UTF-8.</summary>
    public string String() => Text(Bytes().Span);

    /// <summary>Like <see cref="String"/>, for a short text that most messages repeat, such as a node's name.</summary>
    internal string Name()
    {
        var bytes = Bytes().Span;
        if (bytes.Length > 64) return Text(bytes);
        byte hash = 0;
        foreach (var next in bytes) hash = (byte)(31 * hash + next);
        return Names[hash] is { } known && Ascii.Equals(bytes, known) ? known : Names[hash] = Text(bytes);
    }

    /// <summary>The value of an id field.</summary>
    public Guid Id() => Bytes() is { Length: 16 } bytes ? new Guid(bytes.Span, bigEndian: true) : throw Malformed("id");

    /// <summary>The value of a fixed32 field.</summary>
    public uint Fixed32()
    {
        if (_wireType != 5 || _span.Length - _position < 4) throw Malformed("fixed32");
        var value = BinaryPrimitives.ReadUInt32LittleEndian(_span[_position..]);
        _position += 4;
        return value;
    }

    /// <summary>The value of a fixed64 field.</summary>
    internal long Fixed64()
    {
        if (_wireType != 1 || _span.Length - _position < 8) throw Malformed("fixed64");
        var value = BinaryPrimitives.ReadInt64LittleEndian(_span[_position..]);
        _position += 8;
        return value;
    }

    /// <summary>How many items a list has whose first one was just read: room for exactly so many can be made.
    /// </summary>
    /// <exception cref="FormatException">They are more than <paramref name="limit"/>.</exception>
    internal readonly int Items(int field, int limit)
    {
        if (_position == _span.Length) return 1;
        var count = 1;
        for (var rest = this; rest.Next() is var next and not 0; rest.Skip())
            if (next == field && ++count > limit) throw ClientLimits.TooMany(limit);
        return count;
    }

    /// <summary>Passes over the value of a field that the caller does not know.</summary>
    public void Skip()
    {
        switch (_wireType)
        {
            case 0: Varint(); break;
            case 1: Advance(8); break;
            case 2: Bytes(); break;
            case 5: Advance(4); break;
            default: throw Malformed("wire type");
        }
    }

    private static FormatException Malformed(string what) => new($"The message is malformed: bad {what}.");

    private static string Text(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return StrictUtf8.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            throw Malformed("UTF-8");
        }
    }

    private void Advance(int count)
    {
        if (_span.Length - _position < count) throw Malformed("length");
        _position += count;
    }

    // Tags, and most lengths, have one byte.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ulong Varint() =>
        (uint)_position < (uint)_span.Length && _span[_position] < 0x80 ? _span[_position++] : LongVarint();

    private ulong LongVarint()
    {
        ulong value = 0;
        var rest = _span[_position..];
        for (var at = 0; at < rest.Length && at < 10; at++)
        {
            value |= (ulong)(rest[at] & 0x7f) << (7 * at);
            if (rest[at] >= 0x80) continue;
            _position += at + 1;
            return value;
        }

        throw Malformed("varint");
    }
}
