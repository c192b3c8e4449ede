using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>
/// R13: the changes of all keys since a revision, in their order, each with what was before it: so every version is in
/// memory once, as the key's own record or here. The changes of one key are linked, so that one finds what it was at
/// any point. They have consecutive numbers, which mean something in this replica only. To the garbage collector they
/// are a few large arrays. Not thread-safe.
/// </summary>
internal sealed class History
{
    private const int PageBits = 10;
    private const int PageSize = 1 << PageBits;
    private const int SegmentSize = 256 * 1024;
    private readonly List<Place[]> _pages = [];
    private readonly List<Segment> _segments = [];
    private long _firstPage;
    private int _firstSegment;

    // The latest segment of small changes.
    private Segment? _small;

    // The first change that is in memory; of those below First nothing is asked any more.
    private long _from = 1;

    private struct Place
    {
        /// <summary>How many changes before this one, and behind it, the key was changed; 0: not, as far as is
        /// known.</summary>
        public int Before, Behind;
        public int Segment, Offset;
    }

    private sealed class Segment(Memory<byte> bytes)
    {
        public Memory<byte> Bytes => bytes;
        public int Used { get; set; }
    }

    /// <summary>The number of the first change that there is; above <see cref="Last"/> if there is none.</summary>
    public long First { get; private set; } = 1;

    /// <summary>The number of the last change that there was; 0 before the first.</summary>
    public long Last { get; private set; }

    /// <summary>Roughly what it takes in memory.</summary>
    public long Bytes { get; private set; }

    // Somewhat more than it takes: builds before this one count so, and what a store keeps is to stay the same.
    private const int PlaceBytes = 24;

    /// <summary>Roughly what the changes from <see cref="First"/> on take.</summary>
    public long KeptBytes => First > Last ? 0 : BytesFrom(First);

    /// <summary>The revision of a change.</summary>
    public long RevisionOf(long number)
    {
        var bytes = BytesAt(At(number)).Span;
        return Varint.Next(ref bytes);
    }

    // From a change on.
    private ReadOnlyMemory<byte> BytesAt(Place place)
    {
        var segment = _segments[place.Segment - _firstSegment];
        return segment.Bytes[place.Offset..segment.Used];
    }

    /// <summary>Adds a change, and says its number.</summary>
    /// <param name="revision">The revision that it is part of.</param>
    /// <param name="key">The key.</param>
    /// <param name="previous">The number of the last change of this key; 0 if there is none.</param>
    /// <param name="before">The key's record before; null if it was absent.</param>
    public long Add(long revision, ReadOnlySpan<byte> key, long previous, in KeyRecord? before)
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
        var to = Room(length + key.Length + value.Length, out var segment, out var offset);
        numbers[..head].CopyTo(to);
        key.CopyTo(to[head..]);
        numbers[head..length].CopyTo(to[(head + key.Length)..]);
        value.CopyTo(to[(length + key.Length)..]);
        return Add(new Place { Segment = segment, Offset = offset }, previous, to.Length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private long Add(Place place, long previous, int bytes)
    {
        Bytes += bytes + PlaceBytes;
        var number = ++Last;
        if (previous >= _from)
        {
            place.Before = (int)(number - previous);
            At(previous).Behind = place.Before;
        }

        var page = (number >> PageBits) - _firstPage;
        if (page == _pages.Count) _pages.Add(new Place[PageSize]);
        At(number) = place;
        return number;
    }

    /// <summary>A change. Its bytes never change.</summary>
    public Change this[long number] => Change.Read(BytesAt(At(number)));

    /// <summary>Fetches what the next change of the same key is linked to.</summary>
    public void Prefetch(long number)
    {
        if (number >= _from) Cache.Prefetch(ref At(number));
    }

    /// <summary>The next change of the same key; 0 if this one is its last.</summary>
    public long Behind(long number) => At(number).Behind is > 0 and var distance ? number + distance : 0;

    /// <summary>Of a key's changes the first one behind a point; 0 if there is none.</summary>
    /// <param name="last">The key's last change; 0 if there is none.</param>
    /// <param name="point">The last change that counts.</param>
    public long FirstBehind(long last, long point)
    {
        if (last <= point) return 0;
        while (At(last).Before is > 0 and var distance && last - distance > point) last -= distance;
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

    /// <summary>The lowest revision whose changes, and those behind it, take no more than so many bytes; above all that
    /// there are if none does.</summary>
    public long RevisionWithin(long bytes)
    {
        long low = First, high = Last + 1;
        // What the changes from a number on take is known by the segments between.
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

    private long BytesFrom(long number)
    {
        var place = At(number);
        long bytes = (Last + 1 - number) * PlaceBytes - place.Offset;
        for (var i = place.Segment - _firstSegment; i < _segments.Count; i++) bytes += _segments[i].Used;
        return bytes;
    }

    /// <summary>Changes below this revision are of no use any more.</summary>
    public void Compact(long revision) => First = LastOf(revision - 1) + 1;

    /// <summary>Whether <see cref="Sweep"/> has nothing left to do.</summary>
    public bool IsSwept => _from >= First;

    /// <summary>Takes changes that are of no use out of memory, in small steps.</summary>
    /// <param name="most">At most so many.</param>
    /// <param name="gone">Told of each: its number and its key.</param>
    public void Sweep(int most, Action<long, Key>? gone)
    {
        for (; most > 0 && _from < First; most--, _from++)
        {
            gone?.Invoke(_from, this[_from].Key);
            Bytes -= PlaceBytes;
        }

        var page = (int)((_from >> PageBits) - _firstPage);
        if (page > 0)
        {
            page = Math.Min(page, _pages.Count);
            _pages.RemoveRange(0, page);
            _firstPage += page;
        }

        // The last one is written to.
        var segment = _from > Last ? _segments.Count - 1 : At(_from).Segment - _firstSegment;
        if (segment <= 0) return;
        for (var i = 0; i < segment; i++) Bytes -= _segments[i].Used;
        _segments.RemoveRange(0, segment);
        _firstSegment += segment;
    }

    /// <summary>All changes behind a number that are in memory, as they stand in a checkpoint.</summary>
    public List<HistoryRow> RowsBehind(long number)
    {
        var rows = new List<HistoryRow>();
        for (var next = Math.Max(number + 1, _from); next <= Last;)
        {
            var place = At(next);
            var segment = _segments[place.Segment - _firstSegment];
            var first = next;
            next = LastIn(place.Segment, next) + 1;
            rows.Add(new HistoryRow(first, next - 1, segment.Bytes[place.Offset..segment.Used]));
        }

        return rows;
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

    /// <summary>R10: goes on from a checkpoint whose changes begin with this number, or which has none.</summary>
    public void Begin(long first)
    {
        (_from, First, Last) = (first, first, first - 1);
        _firstPage = first >> PageBits;
        _pages.Clear();
    }

    /// <summary>Where the number of a deleted key's last change is kept; 0 if there is none.</summary>
    internal delegate ref long LastChange(Key key);

    /// <summary>R10: adds the changes of a row of a checkpoint, whose bytes are not copied.</summary>
    /// <param name="row">The row.</param>
    /// <param name="keys">Where most of their keys are.</param>
    /// <param name="gone">Asked for the others.</param>
    /// <exception cref="FormatException">It is malformed, or does not follow the one before.</exception>
    public void Add(HistoryRow row, KeyTable keys, LastChange gone)
    {
        if (row.First != Last + 1)
            throw new FormatException($"the key history has change {row.First} directly after change {Last}");
        // Full, so that nothing is written behind it.
        _segments.Add(new Segment(MemoryMarshal.AsMemory(row.Bytes)) { Used = row.Bytes.Length });
        var place = new Place { Segment = _firstSegment + _segments.Count - 1 };
        Span<ChangeExtent> some = stackalloc ChangeExtent[KeyValueState.Foreseen];
        Span<int> hashes = stackalloc int[some.Length];
        var bytes = row.Bytes.Span;
        while (place.Offset < bytes.Length)
        {
            var count = MeasureSome(bytes[place.Offset..], some, hashes);
            keys.Foresee(hashes[..count], this, keysOnly: true);
            for (var i = 0; i < count; i++)
            {
                var (at, length) = (place.Offset + some[i].KeyAt, some[i].KeyLength);
                var slot = keys.Find(bytes.Slice(at, length), hashes[i]);
                ref var number = ref slot >= 0 ? ref keys.Change(slot) : ref gone(new Key(row.Bytes.Slice(at, length)));
                number = Add(place, number, some[i].Length);
                place.Offset += some[i].Length;
            }
        }

        if (Last != row.Last)
            throw new FormatException("a key history row does not contain the changes that it declares");
    }

    // As many changes as there are, and have room; says how many.
    private static int MeasureSome(ReadOnlySpan<byte> bytes, Span<ChangeExtent> changes, Span<int> hashes)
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
    private ref Place At(long number) =>
        ref _pages[(int)((number >> PageBits) - _firstPage)][number & (PageSize - 1)];

    private Span<byte> Room(int length, out int segment, out int offset)
    {
        if (_segments.Count == 0 || _segments[^1] is var last && last.Bytes.Length - last.Used < length)
        {
            // A large change has a segment of its own, and the next small one continues in the array before it.
            if (length > SegmentSize / 16) _segments.Add(new Segment(GC.AllocateUninitializedArray<byte>(length)));
            else _segments.Add(_small = new Segment(BytesForSmall(length)));
        }

        var to = _segments[^1];
        (segment, offset) = (_firstSegment + _segments.Count - 1, to.Used);
        to.Used += length;
        return to.Bytes.Span.Slice(offset, length);
    }

    private Memory<byte> BytesForSmall(int length) => _small?.Bytes.Length - _small?.Used >= length
        ? _small!.Bytes[_small.Used..]
        // Small stores have small ones.
        : GC.AllocateUninitializedArray<byte>(Math.Max((int)Math.Clamp(Bytes, 4 * 1024, SegmentSize), length));
}
