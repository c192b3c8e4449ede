using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.State;

/// <summary>Where a record is in <see cref="RecordMemory"/>.</summary>
internal readonly record struct RecordAddress(int Segment, int Offset);

/// <summary>
/// Log-structured memory (Rumble, Kejriwal, Ousterhout: Log-structured Memory for DRAM-based Storage, FAST 2014):
/// records, each a key with its value, one behind the other in large segments. To the garbage collector millions of
/// records are a few hundred objects without references, so that its pauses do not grow with them; and a record takes
/// its bytes, a header of thirteen, and some for its <see cref="RecordFields"/>. Keys and values never change where
/// they are: readers keep slices of them as long as they like. Not thread-safe.
/// </summary>
/// <remarks>Invariant: removed records take at most half as many bytes as the others, apart from a few segments. Beyond
/// that, what is left in the emptiest segment moves to the end: so for two bytes that are copied one is freed at
/// least. Near the <see cref="Quota"/> they take at most an eighth, at the cost of more copying.</remarks>
/// <param name="moved">Told which slot's record is where from now on.</param>
internal sealed class RecordMemory(Action<int, RecordAddress> moved)
{
    private const int FirstSegmentSize = 4 * 1024;
    private const int SegmentSize = 256 * 1024;

    // A record: its slot or -1 once it is removed, the lengths of the key, of the value and of its fields; the key, the
    // value, the fields.
    private const int KeyLengthAt = 4, ValueLengthAt = 8, FieldsLengthAt = 12;

    /// <summary>What a record takes beside its key, value and fields.</summary>
    internal const int Header = 13;

    private const int Removed = -1;
    private readonly Paged<Segment> _segments = new();
    private readonly Stack<int> _freeSegments = new();
    private int _last = -1;

    // A number that is free has one that is all zero.
    private struct Segment(int size)
    {
        // Every byte that is read was written before. Large ones are pinned: not to stay where they are, as all large
        // arrays do, but to lie apart from those that are needed for seconds. What these leave between others is not
        // given back.
        public byte[] Bytes { get; } = GC.AllocateUninitializedArray<byte>(size, pinned: size > SegmentSize / 4);
        public int Used { get; set; }
        public int Live { get; set; }
        public readonly int Room => Bytes.Length - Used;
    }

    /// <summary>What the records take.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>About the most that the records take in a checkpoint.</summary>
    public long FileBytes { get; private set; }

    /// <summary>What the records and those that were removed but not cleaned away take.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>The memory that the records should stay within, removed ones included.</summary>
    public long Quota { get; set; } = long.MaxValue;

    /// <summary>The key of a record.</summary>
    public ReadOnlyMemory<byte> Key(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        return bytes.AsMemory(address.Offset + Header, KeyLength(bytes, address.Offset));
    }

    /// <summary>The same, for who does not keep it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> KeyBytes(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        return bytes.AsSpan(address.Offset + Header, KeyLength(bytes, address.Offset));
    }

    /// <summary>The value of a record.</summary>
    public ReadOnlyMemory<byte> Value(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        var keyLength = KeyLength(bytes, address.Offset);
        return bytes.AsMemory(address.Offset + Header + keyLength, ValueLength(bytes, address.Offset));
    }

    /// <summary>The fields of a record.</summary>
    public RecordFields Fields(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        var at = address.Offset + Header + KeyLength(bytes, address.Offset) + ValueLength(bytes, address.Offset);
        return RecordFields.Read(bytes.AsSpan(at));
    }

    /// <summary>All of a record.</summary>
    public KeyRecord Record(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        var key = address.Offset + Header;
        var value = key + KeyLength(bytes, address.Offset);
        var fields = value + ValueLength(bytes, address.Offset);
        return new KeyRecord(
            new(bytes, key, value - key), new(bytes, value, fields - value), RecordFields.Read(bytes.AsSpan(fields)));
    }

    /// <summary>Fetches so many bytes from the begin of a record on.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(RecordAddress address, int length)
    {
        var bytes = _segments[address.Segment].Bytes;
        var end = Math.Min(bytes.Length, address.Offset + length);
        for (var at = address.Offset; at < end; at += Cache.Line) Cache.Prefetch(ref bytes[at]);
        Cache.Prefetch(ref bytes[end - 1]);
    }

    /// <summary>Adds a record, which has a slot by which its owner knows it.</summary>
    public RecordAddress Add(int slot, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        Span<byte> written = stackalloc byte[RecordFields.MaxBytes];
        var fieldsLength = fields.Write(written);
        var length = Header + key.Length + value.Length + fieldsLength;
        var number = SegmentFor(length);
        ref var segment = ref _segments[number];
        var offset = segment.Used;
        var record = segment.Bytes.AsSpan(offset, length);
        BinaryPrimitives.WriteInt32LittleEndian(record, slot);
        BinaryPrimitives.WriteInt32LittleEndian(record[KeyLengthAt..], key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(record[ValueLengthAt..], value.Length);
        key.CopyTo(record[Header..]);
        record[FieldsLengthAt] = (byte)fieldsLength;
        value.CopyTo(record[(Header + key.Length)..]);
        written[..fieldsLength].CopyTo(record[(length - fieldsLength)..]);
        segment.Used += length;
        segment.Live += length;
        UsedBytes += length;
        LiveBytes += length;
        FileBytes += PageUse.Of(length);
        return new RecordAddress(number, offset);
    }

    /// <summary>Removes a record. Slices of it stay as they are.</summary>
    public void Remove(RecordAddress address)
    {
        Release(address);
        var tolerated = UsedBytes > Quota ? LiveBytes / 8 : LiveBytes / 2;
        if (UsedBytes - LiveBytes > tolerated + 2 * SegmentSize) Clean();
    }

    private void Release(RecordAddress address)
    {
        ref var segment = ref _segments[address.Segment];
        var length = RecordLength(segment.Bytes, address.Offset);
        BinaryPrimitives.WriteInt32LittleEndian(segment.Bytes.AsSpan(address.Offset), Removed);
        segment.Live -= length;
        LiveBytes -= length;
        FileBytes -= PageUse.Of(length);
        if (segment.Live == 0 && address.Segment != _last) Drop(address.Segment);
    }

    private void Drop(int number)
    {
        UsedBytes -= _segments[number].Used;
        _segments[number] = default;
        _freeSegments.Push(number);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int SegmentFor(int length) => _last >= 0 && _segments[_last].Room >= length ? _last : AddSegment(length);

    private int AddSegment(int length)
    {
        var size = (int)Math.Clamp(UsedBytes, FirstSegmentSize, SegmentSize);
        // A large record has a segment of its own: it would leave too much room at the end of another one.
        var alone = length > size / 4;
        if (!_freeSegments.TryPop(out var number)) number = _segments.Add();
        _segments[number] = new Segment(alone ? length : size);
        if (alone) return number;
        var before = _last;
        _last = number;
        // What was removed to the last record while it was the last segment.
        if (before >= 0 && _segments[before].Live == 0) Drop(before);
        return number;
    }

    private void Clean()
    {
        var (emptiest, most) = (-1, 0);
        for (var i = 0; i < _segments.Count; i++)
        {
            var segment = _segments[i];
            if (i == _last || segment.Used - segment.Live <= most) continue;
            (emptiest, most) = (i, segment.Used - segment.Live);
        }

        if (emptiest < 0) return;
        var (bytes, used) = (_segments[emptiest].Bytes, _segments[emptiest].Used);
        for (int offset = 0, length; offset < used; offset += length)
        {
            length = RecordLength(bytes, offset);
            var slot = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(offset));
            if (slot == Removed) continue;
            var address = new RecordAddress(emptiest, offset);
            var record = Record(address);
            moved(slot, Add(slot, record.Key.Span, record.Value.Span, record.Fields));
            Release(address);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int KeyLength(byte[] bytes, int offset) =>
        BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(offset + KeyLengthAt));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int ValueLength(byte[] bytes, int offset) =>
        BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(offset + ValueLengthAt));

    private static int RecordLength(byte[] bytes, int offset) =>
        Header + KeyLength(bytes, offset) + ValueLength(bytes, offset) + bytes[offset + FieldsLengthAt];
}
