using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using RecoverKV.Actors.Collection;

namespace RecoverKV.Actors.State;

/// <summary>Where a record is in <see cref="RecordMemory"/>.</summary>
internal readonly record struct RecordAddress(int Segment, int Offset);

/// <summary>
/// Log-structured memory (Rumble, Kejriwal, Ousterhout: Log-structured Memory for DRAM-based Storage, FAST 2014).
/// Records are appended to large segments. The garbage collector sees millions of records as a few hundred objects
/// without references, so its pauses do not grow with the data. A record consists of a 13-byte header, the key, the
/// value and its <see cref="RecordFields"/>. Keys and values are never overwritten in place, so readers may keep slices
/// of them indefinitely. Not thread-safe.
/// </summary>
/// <remarks>
/// Invariant: removed records use at most half as many bytes as live ones, plus a few segments. Above that, the live
/// records of the emptiest segment move to the end, which frees at least one byte for every two copied. Near the
/// <see cref="Quota"/> the bound is an eighth, at the cost of more copying. The unused end of a segment is at most a
/// sixteenth of it.
/// </remarks>
/// <param name="moved">Called with the slot and the new address of each moved record.</param>
internal sealed class RecordMemory(Action<int, RecordAddress> moved)
{
    private const int FirstSegmentSize = 4 * 1024;
    private const int SegmentSize = 256 * 1024;
    private const int LargeRecord = SegmentSize / 16;

    // The header of a segment's array, and its entry in the list.
    private const int SegmentOverhead = 48;

    // The layout of a record: its slot (-1 once removed), the lengths of key, value and fields, and then the key, the
    // value and the fields.
    private const int KeyLengthAt = 4, ValueLengthAt = 8, FieldsLengthAt = 12;

    /// <summary>The size of a record's header in bytes.</summary>
    internal const int Header = 13;

    private const int Removed = -1;

    private readonly Paged<Segment> _segments = new();
    private readonly Stack<int> _freeSegments = new();
    private int _last = -1;

    // An unused segment number holds the default value.
    private struct Segment(int size)
    {
        public byte[] Bytes { get; } = Allocate(size);
        public int Used { get; set; }
        public int Live { get; set; }
        public readonly int FreeBytes => Bytes.Length - Used;
    }

    /// <summary>The size of the live records.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>The size of the live records, plus removed ones that are not yet reclaimed.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>The memory of all segments.</summary>
    public long HeldBytes { get; private set; }

    /// <summary>An upper bound of <see cref="HeldBytes"/> near the <see cref="Quota"/>, without a few
    /// segments.</summary>
    public long NeededBytes => LiveBytes + LiveBytes / 5;

    /// <summary>The memory that the records should stay within, with removed ones and <see cref="Beside"/>.</summary>
    public long Quota { get; set; } = long.MaxValue;

    /// <summary>What else counts toward the <see cref="Quota"/>.</summary>
    public long Beside { get; set; }

    /// <summary>An array for records or for their changes, whose bytes are written before they are read.</summary>
    /// <remarks>Pinning puts large arrays on a heap apart from short-lived ones, which would leave gaps between them
    /// that are not returned to the operating system. That heap is never compacted, so under a heap limit its own gaps
    /// could take all the memory.</remarks>
    public static byte[] Allocate(int size) =>
        GC.AllocateUninitializedArray<byte>(size, pinned: size > SegmentSize / 4 && !GarbageCollector.HasHeapLimit);

    public ReadOnlyMemory<byte> Key(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        return bytes.AsMemory(address.Offset + Header, KeyLength(bytes, address.Offset));
    }

    /// <summary>The key as a span, for callers that do not keep it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> KeyBytes(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        return bytes.AsSpan(address.Offset + Header, KeyLength(bytes, address.Offset));
    }

    public ReadOnlyMemory<byte> Value(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        var keyLength = KeyLength(bytes, address.Offset);
        return bytes.AsMemory(address.Offset + Header + keyLength, ValueLength(bytes, address.Offset));
    }

    public RecordFields Fields(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        var at = address.Offset + Header + KeyLength(bytes, address.Offset) + ValueLength(bytes, address.Offset);
        return RecordFields.Read(bytes.AsSpan(at));
    }

    public KeyRecord Record(RecordAddress address)
    {
        var bytes = _segments[address.Segment].Bytes;
        var key = address.Offset + Header;
        var value = key + KeyLength(bytes, address.Offset);
        var fields = value + ValueLength(bytes, address.Offset);
        return new KeyRecord(
            new(bytes, key, value - key), new(bytes, value, fields - value), RecordFields.Read(bytes.AsSpan(fields)));
    }

    /// <summary>Loads the first bytes of a record into the CPU cache.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(RecordAddress address, int length)
    {
        var bytes = _segments[address.Segment].Bytes;
        var end = Math.Min(bytes.Length, address.Offset + length);
        for (var at = address.Offset; at < end; at += Cache.Line) Cache.Prefetch(ref bytes[at]);
        Cache.Prefetch(ref bytes[end - 1]);
    }

    /// <summary>Adds a record. The slot identifies it to its owner when it moves.</summary>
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
        return new RecordAddress(number, offset);
    }

    /// <summary>Removes a record. Existing slices of it stay valid.</summary>
    public void Remove(RecordAddress address)
    {
        Release(address);
        Tidy();
    }

    /// <summary>Reclaims one segment if removed records use too much.</summary>
    public void Tidy()
    {
        var tolerated = UsedBytes + Beside > Quota ? LiveBytes / 8 : LiveBytes / 2;
        if (UsedBytes - LiveBytes > tolerated + 2 * SegmentSize) Clean();
    }

    private void Release(RecordAddress address)
    {
        ref var segment = ref _segments[address.Segment];
        var length = RecordLength(segment.Bytes, address.Offset);
        BinaryPrimitives.WriteInt32LittleEndian(segment.Bytes.AsSpan(address.Offset), Removed);
        segment.Live -= length;
        LiveBytes -= length;
        if (segment.Live == 0 && address.Segment != _last) Drop(address.Segment);
    }

    private void Drop(int number)
    {
        UsedBytes -= _segments[number].Used;
        HeldBytes -= _segments[number].Bytes.Length + SegmentOverhead;
        _segments[number] = default;
        _freeSegments.Push(number);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int SegmentFor(int length) =>
        _last >= 0 && _segments[_last].FreeBytes >= length ? _last : AddSegment(length);

    private int AddSegment(int length)
    {
        var size = (int)Math.Clamp(UsedBytes, FirstSegmentSize, SegmentSize);
        // A large record gets its own segment, to avoid wasting the end of a shared one.
        var alone = length > Math.Min(size / 4, LargeRecord);
        if (!_freeSegments.TryPop(out var number)) number = _segments.Add();
        _segments[number] = new Segment(alone ? length : size);
        HeldBytes += _segments[number].Bytes.Length + SegmentOverhead;
        if (alone) return number;
        var before = _last;
        _last = number;
        // Release does not drop the segment being appended to, so that one may be empty by now.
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
