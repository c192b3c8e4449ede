using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace RecoverKV.Actors.State;

/// <summary>
/// Slots of a table by the hashes of their keys. A bucket has up to seven of them with their hashes beside each other,
/// so that a search seldom waits for memory more than once until it knows the slot; what is more stands in further
/// lines. Grows by one bucket at a time (Litwin: Linear Hashing, VLDB 1980) and page by page, so that no single write
/// waits for all of them to be copied. Not thread-safe.
/// </summary>
internal sealed class SlotsByHash
{
    private const int LineSize = 7;

    // Of slots in a bucket: one that was not split yet since their number last doubled has up to twice as many.
    private const int Average = 4;

    private readonly Paged<Line> _buckets = new();
    private readonly Paged<Line> _further = new();
    private int _count;

    // One less than the power of two that is not below the number of buckets.
    private int _mask;

    // The first free one of the further lines + 1, from which the others follow; 0 if there is none.
    private int _free;

    // The size of a line of a processor's cache.
    private struct Line
    {
        public int Count;

        /// <summary>The further line that goes on, or the next free one, + 1; 0 at the end.</summary>
        public int Next;
        public Seven Hashes;
        public Seven Slots;
    }

    [InlineArray(LineSize)]
    private struct Seven
    {
        private int _first;
    }

    /// <summary>None.</summary>
    public SlotsByHash() => AddBucket();

    /// <summary>The slots with a hash. Nothing may change meanwhile.</summary>
    public Search Find(int hash) => new(this, hash);

    /// <summary>Goes through the slots with a hash.</summary>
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

        /// <summary>The next one; -1 if there is none.</summary>
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public int Next()
        {
            while (true)
            {
                // All of them at once: at which one a loop would end no processor can guess.
                var equal = Equal(_line.Hashes[..4]) | Equal(_line.Hashes[3..]) << 3;
                _at = Math.Min(BitOperations.TrailingZeroCount(equal >> _at << _at), LineSize);
                if (_at < _line.Count) return _line.Slots[_at++];
                if (_line.Next == 0) return -1;
                _line = ref _slots.Further(_line.Next);
                _at = 0;
            }
        }

        // A bit for each of four.
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private readonly uint Equal(ReadOnlySpan<int> hashes) =>
            Vector128.Equals(Vector128.Create(hashes), Vector128.Create(_hash)).ExtractMostSignificantBits();
    }

    /// <summary>Fetches the place where a search for the hash begins.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(int hash)
    {
        // An array does not begin where a line of the cache does.
        ref var line = ref BucketOf(hash);
        Cache.Prefetch(ref line);
        Cache.Prefetch(ref line.Slots[LineSize - 1]);
    }

    /// <summary>Adds a slot that is not there.</summary>
    public void Add(int hash, int slot)
    {
        MakeRoom(++_count);
        Link(hash, slot);
    }

    /// <summary>Has enough buckets for so many slots from now on.</summary>
    public void MakeRoom(int count)
    {
        while (_buckets.Count < count / Average) AddBucket();
    }

    /// <summary>Takes out a slot that is there.</summary>
    public void Remove(int hash, int slot)
    {
        ref var line = ref BucketOf(hash);
        int at;
        while ((at = line.Slots[..line.Count].IndexOf(slot)) < 0) line = ref Further(line.Next);
        var last = --line.Count;
        (line.Hashes[at], line.Slots[at]) = (line.Hashes[last], line.Slots[last]);
        _count--;
    }

    private void Link(int hash, int slot)
    {
        ref var line = ref BucketOf(hash);
        while (line.Count == LineSize)
        {
            if (line.Next == 0) line.Next = TakeLine();
            line = ref Further(line.Next);
        }

        var at = line.Count++;
        (line.Hashes[at], line.Slots[at]) = (hash, slot);
    }

    private int TakeLine()
    {
        if (_free == 0) return _further.Add() + 1;
        var number = _free;
        ref var line = ref Further(number);
        _free = line.Next;
        line = default;
        return number;
    }

    // What each search does: the compiler finds it too long to put it there by itself.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref Line BucketOf(int hash)
    {
        var number = hash & _mask;
        return ref _buckets[number < _buckets.Count ? number : hash & (_mask >> 1)];
    }

    private ref Line Further(int number) => ref _further[number - 1];

    // The slots of one bucket are shared out between it and the new one.
    private void AddBucket()
    {
        var added = _buckets.Add();
        if (added == 0) return;
        if (added > _mask) _mask = (2 * _mask) + 1;
        ref var split = ref _buckets[added & (_mask >> 1)];
        var line = split;
        split = default;
        while (true)
        {
            for (var i = 0; i < line.Count; i++) Link(line.Hashes[i], line.Slots[i]);
            if (line.Next == 0) return;
            var number = line.Next;
            line = Further(number);
            Further(number).Next = _free;
            _free = number;
        }
    }
}
