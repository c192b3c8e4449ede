using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>
/// R13: the key history: an ordered log of the changes to all keys since a revision. Each change stores the record that
/// it replaced, so every version is in memory once, either in the key table or here. The changes of one key are linked
/// in both directions. Changes have consecutive numbers, which are local to this replica. They are packed into a few
/// large arrays to keep garbage collection cheap. Not thread-safe.
/// </summary>
/// <remarks>
/// For example, four writes to an empty state (revision 1) make five changes:
/// <code>
/// change  revision  operation  stored record  previous  next
/// 1       2         put a=x    (absent)       -         2
/// 2       3         put a=y    a=x            1         4
/// 3       3         put b=p    (absent)       -         5
/// 4       4         put a=z    a=y            2         -
/// 5       5         delete b   b=p            3         -
/// </code>
/// <para>
/// <see cref="KeySpace"/> now holds a=z with last change 4, and a tombstone for b with last change 5.
/// </para>
/// <para>
/// To read a at revision 2, <c>LastOf(2)</c> gives point 1. <c>FirstAfter(4, 1)</c> follows the links back to change 2,
/// which stores the result, a=x. At revision 4 the point is 4 and <c>FirstAfter(4, 4)</c> is 0, so the current record
/// a=z applies. A watch finds the value that change 2 wrote in change <c>Next(2)</c> = 4, which stores a=y.
/// </para>
/// <para>
/// <c>Compact(4)</c> sets <see cref="First"/> to 4, and <see cref="Sweep"/> later drops changes 1 to 3. Change 4 stays,
/// so a watch can still start at revision 4. The tombstone of b is removed when change 5 is swept.
/// </para>
/// </remarks>
internal sealed class History
{
    private const int PageBits = 10;
    private const int PageSize = 1 << PageBits;
    private const int SegmentSize = 256 * 1024;
    private const long SegmentOverhead = 96;
    private readonly List<Entry[]> _pages = [];
    private readonly List<Segment> _segments = [];
    private long _firstPage;
    private int _firstSegment;

    // The latest segment of small changes.
    private Segment? _small;

    // The first change still in memory. Those below First are compacted and wait for Sweep.
    private long _from = 1;

    // The latest revision, and its first change.
    private (long Revision, long First) _latest;

    private struct Entry
    {
        /// <summary>The distances to the previous and the next change of the same key; 0 if none is known.</summary>
        public int Previous, Next;
        public int Segment;

        // The kind is in the lowest two bits.
        private int _offsetAndKind;

        public int Offset { readonly get => _offsetAndKind >> 2; set => _offsetAndKind = value << 2; }

        public ChangeKind Kind
        {
            readonly get => (ChangeKind)(_offsetAndKind & 3);
            set => _offsetAndKind = _offsetAndKind & ~3 | (int)value;
        }
    }

    private sealed class Segment(Memory<byte> bytes, long start)
    {
        public Memory<byte> Bytes => bytes;

        /// <summary>The bytes used in all earlier segments, including those that are freed.</summary>
        public long Start => start;
        public int Used { get; set; }
    }

    /// <summary>
    /// The number of the first change that is not compacted; above <see cref="Last"/> if there is none.
    /// </summary>
    public long First { get; private set; } = 1;

    /// <summary>The number of the latest change; 0 before the first.</summary>
    public long Last { get; private set; }

    /// <summary>The approximate memory used, including compacted changes that are not yet freed.</summary>
    public long Bytes { get; private set; }

    /// <summary>An upper bound of the memory that it really has, with its stamps and the unused ends of its
    /// segments.</summary>
    public long HeldBytes => (Bytes - EntryBytes * (Last + 1 - _from)) / 16 * 17 + 2 * (_small?.Bytes.Length ?? 0)
        + (long)_pages.Count * PageSize * Unsafe.SizeOf<Entry>() + _segments.Count * SegmentOverhead + Stamps.HeldBytes;

    /// <summary>The time, author and cause of each revision.</summary>
    public RevisionStamps Stamps { get; } = new();

    // More than the real size. Earlier versions count 24 bytes, and the amount of retained history must not change.
    private const int EntryBytes = 24;

    /// <summary>The approximate size of the changes from <see cref="First"/> on.</summary>
    public long KeptBytes => First > Last ? 0 : BytesFrom(First);

    /// <summary>The position below which the bytes of all changes are freed.</summary>
    public long FreedBytes => _segments is [var first, ..] ? first.Start : 0;

    /// <summary>The position after the last change. Only the last segment grows.</summary>
    public long End => _segments is [.., var last] ? last.Start + last.Used : 0;

    public long RevisionOf(long number)
    {
        var bytes = BytesAt(At(number)).Span;
        return Varint.Next(ref bytes);
    }

    /// <summary>The key of a change, without decoding the rest.</summary>
    public ReadOnlyMemory<byte> KeyOf(long number)
    {
        var bytes = BytesAt(At(number));
        var rest = bytes.Span;
        Varint.Next(ref rest);
        var length = (int)Varint.Next(ref rest);
        return bytes.Slice(bytes.Length - rest.Length, length);
    }

    // The bytes from the start of a change to the end of its segment.
    private ReadOnlyMemory<byte> BytesAt(Entry entry)
    {
        var segment = _segments[entry.Segment - _firstSegment];
        return segment.Bytes[entry.Offset..segment.Used];
    }

    /// <summary>Appends a change and returns its number.</summary>
    /// <param name="revision">The revision that it is part of.</param>
    /// <param name="key">The key.</param>
    /// <param name="previous">The number of the last change of this key; 0 if there is none.</param>
    /// <param name="before">The key's previous record; null if it was absent.</param>
    /// <param name="deletes">Whether the key is absent afterwards.</param>
    public long Add(long revision, ReadOnlySpan<byte> key, long previous, in KeyRecord? before, bool deletes = false)
    {
        Span<byte> numbers = stackalloc byte[3 * Varint.MaxBytes + RecordFields.MaxBytes];
        var length = Varint.Write(numbers, revision);
        length += Varint.Write(numbers[length..], key.Length);
        var head = length;
        ReadOnlySpan<byte> value = default;
        if (before is { } record)
        {
            value = record.Value.Span;
            length += Varint.Write(numbers[length..], value.Length + 1);
            length += record.Fields.Write(numbers[length..]);
        }
        else numbers[length++] = 0;
        var to = Allocate(length + key.Length + value.Length, out var segment, out var offset);
        numbers[..head].CopyTo(to);
        key.CopyTo(to[head..]);
        numbers[head..length].CopyTo(to[(head + key.Length)..]);
        value.CopyTo(to[(length + key.Length)..]);
        var entry = new Entry { Segment = segment, Offset = offset };
        return Add(entry, revision, previous, to.Length, existed: before is not null, exists: !deletes);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private long Add(Entry entry, long revision, long previous, int bytes, bool existed, bool exists)
    {
        Bytes += bytes + EntryBytes;
        var number = ++Last;
        if (revision != _latest.Revision) _latest = (revision, number);
        if (previous >= _from)
        {
            ref var earlier = ref At(previous);
            earlier.Next = entry.Previous = (int)(number - previous);
            var wasPresent = earlier.Kind is ChangeKind.Changed or ChangeKind.Deleted;
            // A checkpoint does not store the kinds, so only this change shows what the earlier one has left.
            if (previous < _latest.First) earlier.Kind = KindOf(wasPresent, existed);
            else (earlier.Kind, existed) = (ChangeKind.None, wasPresent);
        }

        entry.Kind = KindOf(existed, exists);
        var page = (number >> PageBits) - _firstPage;
        if (page == _pages.Count) _pages.Add(new Entry[PageSize]);
        At(number) = entry;
        return number;
    }

    private static ChangeKind KindOf(bool existed, bool exists) => existed
        ? exists ? ChangeKind.Changed : ChangeKind.Deleted
        : exists ? ChangeKind.Created : ChangeKind.None;

    public ChangeKind KindOf(long number) => At(number).Kind;

    /// <summary>The change with this number. Its bytes are immutable.</summary>
    public Change this[long number] => Change.Read(BytesAt(At(number)));

    /// <summary>Loads a change's links into the CPU cache, before the key's next change updates them.</summary>
    public void Prefetch(long number)
    {
        if (number >= _from) Cache.Prefetch(ref At(number));
    }

    /// <summary>The next change of the same key; 0 if this one is its last.</summary>
    public long Next(long number) => At(number).Next is > 0 and var distance ? number + distance : 0;

    /// <summary>The previous change of the same key, which may be compacted; 0 if none is known.</summary>
    public long Previous(long number) => At(number).Previous is > 0 and var distance ? number - distance : 0;

    /// <summary>The first change of a key after a point; 0 if there is none.</summary>
    /// <param name="last">The key's last change; 0 if there is none.</param>
    /// <param name="point">The last change that is visible to the reader.</param>
    public long FirstAfter(long last, long point)
    {
        if (last <= point) return 0;
        while (At(last).Previous is > 0 and var distance && last - distance > point) last -= distance;
        return last;
    }

    /// <summary>The last change of the revisions up to this one; the one before <see cref="First"/> if there is
    /// none.</summary>
    public long LastOf(long revision)
    {
        long low = First, high = Last + 1;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (RevisionOf(middle) > revision) high = middle;
            else low = middle + 1;
        }

        return low - 1;
    }

    /// <summary>
    /// The lowest revision from which all changes fit in this many bytes; one above the last revision if none does.
    /// </summary>
    public long RevisionWithin(long bytes)
    {
        long low = First, high = Last + 1;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (BytesFrom(middle) <= bytes) high = middle;
            else low = middle + 1;
        }

        if (low > Last) return RevisionOf(Last) + 1;
        var isWhole = low == First || RevisionOf(low - 1) < RevisionOf(low);
        return RevisionOf(low) + (isWhole ? 0 : 1);
    }

    /// <summary>The approximate size of the changes above a revision that are not compacted.</summary>
    public long BytesAfter(long revision) => LastOf(revision) is var last && last < Last ? BytesFrom(last + 1) : 0;

    private long BytesFrom(long number) => (Last + 1 - number) * EntryBytes + End - PositionOf(number);

    /// <summary>The bytes of all changes before this one, including those that are freed.</summary>
    public long PositionOf(long number)
    {
        var entry = At(number);
        return _segments[entry.Segment - _firstSegment].Start + entry.Offset;
    }

    /// <summary>Compacts the changes below this revision. <see cref="Sweep"/> frees their memory later.</summary>
    public void Compact(long revision)
    {
        First = LastOf(revision - 1) + 1;
        Stamps.Compact(revision);
    }

    /// <summary>Whether <see cref="Sweep"/> has freed this change.</summary>
    public bool HasFreed(long number) => number < _from;

    /// <summary>Whether <see cref="Sweep"/> has nothing left to do.</summary>
    public bool IsSwept => _from >= First;

    /// <summary>Frees the memory of compacted changes, in small steps.</summary>
    /// <param name="limit">The maximum number of changes to free.</param>
    /// <param name="onFreed">Called with the number and the key of each freed change.</param>
    public void Sweep(int limit, Action<long, Key>? onFreed)
    {
        for (; limit > 0 && _from < First; limit--, _from++)
        {
            onFreed?.Invoke(_from, new Key(KeyOf(_from)));
            Bytes -= EntryBytes;
        }

        var page = (int)((_from >> PageBits) - _firstPage);
        if (page > 0)
        {
            page = Math.Min(page, _pages.Count);
            _pages.RemoveRange(0, page);
            _firstPage += page;
        }

        // The last segment is kept, because new changes are appended to it.
        var segment = _from > Last ? _segments.Count - 1 : At(_from).Segment - _firstSegment;
        if (segment <= 0) return;
        for (var i = 0; i < segment; i++) Bytes -= _segments[i].Used;
        _segments.RemoveRange(0, segment);
        _firstSegment += segment;
    }

    /// <summary>All changes in memory after this number, as checkpoint rows.</summary>
    public List<HistoryRow> RowsAfter(long number) =>
    [
        .. Rows(number, Last).Select(row => row with
        {
            Stamps = StampRun.Covering(Stamps.Runs, RevisionOf(row.First), RevisionOf(row.Last)),
        }),
    ];

    /// <summary>The changes above one revision and up to another, without a copy of their bytes.</summary>
    public CompactedChanges Between(long after, long upTo)
    {
        var (before, last) = (LastOf(after), LastOf(upTo));
        var kinds = new byte[last - before];
        for (var i = 0; i < kinds.Length; i++) kinds[i] = (byte)At(before + 1 + i).Kind;
        var stamps = StampRun.Covering(Stamps.Runs, after, upTo);
        return new CompactedChanges(after, upTo, [.. Rows(before, last).Select(row => row.Bytes)], kinds, stamps);
    }

    private IEnumerable<HistoryRow> Rows(long after, long last)
    {
        for (var first = Math.Max(after + 1, _from); first <= last;)
        {
            var (entry, bytes) = (At(first), BytesAt(At(first)));
            var end = LastIn(entry.Segment, first);
            if (end > last) (end, bytes) = (last, bytes[..(At(last + 1).Offset - entry.Offset)]);
            yield return new HistoryRow(first, end, bytes);
            first = end + 1;
        }
    }

    private long LastIn(int segment, long from)
    {
        var (low, high) = (from, Last);
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (At(middle).Segment > segment) high = middle - 1;
            else low = middle;
        }

        return low;
    }

    /// <summary>R10: sets the number of the first change, before a checkpoint's rows, if any, are restored.</summary>
    /// <exception cref="FormatException">It is out of range.</exception>
    public void Begin(long first)
    {
        // The binary searches add two numbers.
        if (first is < 1 or > long.MaxValue / 4)
            throw new FormatException($"the key history cannot begin with change {first}");
        (_from, First, Last) = (first, first, first - 1);
        _firstPage = first >> PageBits;
        _pages.Clear();
    }

    /// <summary>Where the number of a deleted key's last change is kept; 0 if there is none.</summary>
    internal delegate ref long LastChange(Key key);

    /// <summary>R10: adds the changes of a row of a checkpoint, whose bytes are not copied.</summary>
    /// <param name="row">The row.</param>
    /// <param name="keys">The existing keys, whose last changes are updated.</param>
    /// <param name="tombstone">Locates the last change of a key that is not in that table.</param>
    /// <exception cref="FormatException">It is malformed, or does not follow the one before.</exception>
    public void Add(HistoryRow row, KeyTable keys, LastChange tombstone)
    {
        if (row.First != Last + 1)
            throw new FormatException($"the key history has change {row.First} directly after change {Last}");
        // The segment is marked as full, so that nothing is appended to it.
        _segments.Add(new Segment(MemoryMarshal.AsMemory(row.Bytes), End) { Used = row.Bytes.Length });
        var entry = new Entry { Segment = _firstSegment + _segments.Count - 1 };
        Span<ChangeExtent> some = stackalloc ChangeExtent[KeyValueState.PrefetchBatch];
        Span<int> hashes = stackalloc int[some.Length];
        var bytes = row.Bytes.Span;
        while (entry.Offset < bytes.Length)
        {
            var count = MeasureBatch(bytes[entry.Offset..], some, hashes);
            keys.Prefetch(hashes[..count], this, keysOnly: true);
            for (var i = 0; i < count; i++)
            {
                var (at, length) = (entry.Offset + some[i].KeyAt, some[i].KeyLength);
                var slot = keys.Find(bytes.Slice(at, length), hashes[i]);
                ref var number = ref slot >= 0
                    ? ref keys.Change(slot)
                    : ref tombstone(new Key(row.Bytes.Slice(at, length)));
                var change = bytes[entry.Offset..];
                var existed = some[i].FieldsAt < some[i].Length;
                number = Add(entry, Varint.Next(ref change), number, some[i].Length, existed, exists: slot >= 0);
                entry.Offset += some[i].Length;
            }
        }

        if (Last != row.Last)
            throw new FormatException("a key history row does not contain the changes that it declares");
        if (Last >= row.First) Stamps.Restore(row.Stamps, RevisionOf(row.First), RevisionOf(Last));
    }

    // Measures as many changes as fit in the spans, and returns their count.
    private static int MeasureBatch(ReadOnlySpan<byte> bytes, Span<ChangeExtent> changes, Span<int> hashes)
    {
        var count = 0;
        for (; count < changes.Length && !bytes.IsEmpty; count++)
        {
            var change = changes[count] = Change.Measure(bytes);
            hashes[count] = Key.HashOf(bytes.Slice(change.KeyAt, change.KeyLength));
            bytes = bytes[change.Length..];
        }

        return count;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref Entry At(long number) =>
        ref _pages[(int)((number >> PageBits) - _firstPage)][number & (PageSize - 1)];

    private Span<byte> Allocate(int length, out int segment, out int offset)
    {
        if (_segments.Count == 0 || _segments[^1] is var last && last.Bytes.Length - last.Used < length)
        {
            // A large change has a segment of its own, and the next small one continues in the array before it.
            if (length > SegmentSize / 16) _segments.Add(new Segment(RecordMemory.Allocate(length), End));
            else _segments.Add(_small = new Segment(BytesForSmall(length), End));
        }

        var to = _segments[^1];
        (segment, offset) = (_firstSegment + _segments.Count - 1, to.Used);
        to.Used += length;
        return to.Bytes.Span.Slice(offset, length);
    }

    private Memory<byte> BytesForSmall(int length) => _small?.Bytes.Length - _small?.Used >= length
        ? _small!.Bytes[_small.Used..]
        // Segments grow with the history, so that a small one uses little memory.
        : RecordMemory.Allocate(Math.Max((int)Math.Clamp(Bytes, 4 * 1024, SegmentSize), length));
}
