using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace RecoverKV.Actors.State;

/// <summary>
/// A hash index of a table's slots. A bucket stores up to seven slots next to their hashes, so a lookup seldom has more
/// than one cache miss. More slots go to overflow lines. The index grows one bucket at a time (Litwin: Linear Hashing,
/// VLDB 1980) and page by page, so no write waits for a full rehash. Not thread-safe.
/// </summary>
internal sealed class SlotsByHash
{
    private const int LineSize = 7;

    // The average number of slots per bucket. A bucket not yet split in this round has up to twice as many.
    private const int Average = 4;

    private readonly Paged<Line> _buckets = new();
    private readonly Paged<Line> _overflow = new();
    private int _count;

    // One less than the power of two that is not below the number of buckets.
    private int _mask;

    // The head of the list of free overflow lines, plus 1; 0 if the list is empty.
    private int _free;

    // Has the size of a CPU cache line.
    private struct Line
    {
        public int Count;

        /// <summary>The next overflow line, or the next free line, plus 1; 0 at the end.</summary>
        public int Next;
        public Seven Hashes;
        public Seven Slots;
    }

    [InlineArray(LineSize)]
    private struct Seven
    {
        private int _first;
    }

    public SlotsByHash() => AddBucket();

    public int Count => _count;

    /// <summary>The memory of its buckets and overflow lines.</summary>
    public long Bytes => _buckets.Bytes + _overflow.Bytes;

    /// <summary>The slots with a hash. Nothing may change meanwhile.</summary>
    public Search Find(int hash) => new(this, hash);

    /// <summary>Enumerates the slots with a hash.</summary>
    public ref struct Search
    {
        private readonly SlotsByHash _slots;
        private readonly int _hash;
        private ref Line _line;
        private int _at;

        internal Search(SlotsByHash slots, int hash)
        {
            (_slots, _hash) = (slots, hash);
            _line = ref slots.BucketOf(hash);
        }

        /// <summary>The next slot; -1 if there is none.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public int Next()
        {
            while (true)
            {
                // Compare all hashes at once, because the CPU cannot predict where a loop would exit.
                var equal = Equal(_line.Hashes[..4]) | Equal(_line.Hashes[3..]) << 3;
                _at = Math.Min(BitOperations.TrailingZeroCount(equal >> _at << _at), LineSize);
                if (_at < _line.Count) return _line.Slots[_at++];
                if (_line.Next == 0) return -1;
                _line = ref _slots.Overflow(_line.Next);
                _at = 0;
            }
        }

        // Returns one bit for each of four hashes, set if it matches.
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private readonly uint Equal(ReadOnlySpan<int> hashes) =>
            Vector128.Equals(Vector128.Create(hashes), Vector128.Create(_hash)).ExtractMostSignificantBits();
    }

    /// <summary>Loads the bucket of a hash into the CPU cache.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(int hash)
    {
        // Arrays are not aligned to cache lines, so a bucket may span two.
        ref var line = ref BucketOf(hash);
        Cache.Prefetch(ref line);
        Cache.Prefetch(ref line.Slots[LineSize - 1]);
    }

    /// <summary>Adds a slot, which must not be in the index.</summary>
    public void Add(int hash, int slot)
    {
        EnsureCapacity(++_count);
        Link(hash, slot);
    }

    /// <summary>Adds buckets until there are enough for this many slots.</summary>
    public void EnsureCapacity(int count)
    {
        while (_buckets.Count < count / Average) AddBucket();
    }

    /// <summary>Removes a slot, which must be in the index.</summary>
    public void Remove(int hash, int slot)
    {
        ref var line = ref BucketOf(hash);
        int at;
        while ((at = line.Slots[..line.Count].IndexOf(slot)) < 0) line = ref Overflow(line.Next);
        var last = --line.Count;
        (line.Hashes[at], line.Slots[at]) = (line.Hashes[last], line.Slots[last]);
        _count--;
        if (_buckets.Count > Math.Max(1, 2 * (_count / Average))) RemoveBucket();
    }

    private void Link(int hash, int slot)
    {
        ref var line = ref BucketOf(hash);
        while (line.Count == LineSize)
        {
            if (line.Next == 0) line.Next = TakeLine();
            line = ref Overflow(line.Next);
        }

        var at = line.Count++;
        (line.Hashes[at], line.Slots[at]) = (hash, slot);
    }

    private int TakeLine()
    {
        if (_free == 0) return _overflow.Add() + 1;
        var number = _free;
        ref var line = ref Overflow(number);
        _free = line.Next;
        line = default;
        return number;
    }

    // Every lookup calls this, and the JIT considers it too long to inline by default.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref Line BucketOf(int hash)
    {
        var number = hash & _mask;
        return ref _buckets[number < _buckets.Count ? number : hash & (_mask >> 1)];
    }

    private ref Line Overflow(int number) => ref _overflow[number - 1];

    // Splits one bucket's slots between that bucket and the new one.
    private void AddBucket()
    {
        var added = _buckets.Add();
        if (added == 0) return;
        if (added > _mask) _mask = (2 * _mask) + 1;
        ref var split = ref _buckets[added & (_mask >> 1)];
        var line = split;
        split = default;
        Relink(line);
    }

    // Returns the slots of the last bucket to the one that it was split from.
    private void RemoveBucket()
    {
        var line = _buckets[_buckets.Count - 1];
        _buckets.RemoveLast();
        if (_buckets.Count - 1 == _mask >> 1) _mask >>= 1;
        Relink(line);
    }

    // Adds the slots of a detached bucket again, and frees its overflow lines.
    private void Relink(Line line)
    {
        while (true)
        {
            for (var i = 0; i < line.Count; i++) Link(line.Hashes[i], line.Slots[i]);
            if (line.Next == 0) return;
            var number = line.Next;
            line = Overflow(number);
            Overflow(number).Next = _free;
            _free = number;
        }
    }
}
