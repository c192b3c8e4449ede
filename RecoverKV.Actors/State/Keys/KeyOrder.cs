using System.Runtime.CompilerServices;

namespace RecoverKV.Actors.State;

/// <summary>
/// An index of a table's slots in bytewise key order, used for ranges. It is one list of leaves with a few hundred
/// slots each. Each leaf stores its own separator key, so half of a search's comparisons do not touch the table. It
/// uses four bytes per slot, or eight in bad cases. Not thread-safe.
/// </summary>
/// <remarks>
/// Invariants: the keys of a leaf are at or above its <see cref="Leaf.From"/> and below that of the next leaf. The
/// first leaf's separator is empty. Two neighbours together hold more than half a leaf of slots.
/// </remarks>
/// <param name="keyOf">The key at a slot.</param>
internal sealed class KeyOrder(Func<int, ReadOnlySpan<byte>> keyOf)
{
    private const int LeafSize = 512;
    private const int SmallestLeaf = 8;

    // A full array of slots, and the objects of a leaf.
    private const int LeafBytes = LeafSize * sizeof(int) + 112;
    private readonly List<Leaf> _leaves = [new Leaf([])];

    // The position of the last insert. It is only a hint and may be stale.
    private int _nearLeaf, _nearAt;

    private sealed class Leaf(byte[] from)
    {
        public byte[] From { get; } = from;
        public int[] Slots { get; private set; } = new int[SmallestLeaf];
        public int Count { get; private set; }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Insert(int at, int slot)
        {
            if (at == Count && at < Slots.Length) Slots[Count++] = slot;
            else Insert(at, [slot]);
        }

        public void Insert(int at, ReadOnlySpan<int> slots)
        {
            if (Count + slots.Length > Slots.Length)
            {
                var larger = new int[Math.Min(LeafSize, Math.Max(2 * Slots.Length, Count + slots.Length))];
                Slots.AsSpan(0, Count).CopyTo(larger);
                Slots = larger;
            }

            Slots.AsSpan(at, Count - at).CopyTo(Slots.AsSpan(at + slots.Length));
            slots.CopyTo(Slots.AsSpan(at));
            Count += slots.Length;
        }

        public void Remove(int at, int count)
        {
            Slots.AsSpan(at + count, Count - at - count).CopyTo(Slots.AsSpan(at));
            Count -= count;
        }
    }

    internal int LeafCount => _leaves.Count;

    /// <summary>An upper bound of its memory.</summary>
    public long Bytes { get; private set; } = LeafBytes;

    /// <summary>Adds a slot, whose key no other slot has.</summary>
    public void Add(int slot, ReadOnlySpan<byte> key)
    {
        // Keys often arrive in nearly ascending order, even in the middle of the index.
        var isNear = IsOf(_nearLeaf, key);
        var number = isNear ? _nearLeaf : LeafOf(key);
        var leaf = _leaves[number];
        var at = isNear ? IndexNear(leaf, key, _nearAt) : IndexIn(leaf, key);
        if (leaf.Count == LeafSize)
        {
            // An append at the very end leaves the old leaf full.
            Split(number, at == LeafSize && number == _leaves.Count - 1 ? LeafSize : LeafSize / 2, key);
            number = LeafOf(key);
            leaf = _leaves[number];
            at = IndexIn(leaf, key);
        }

        leaf.Insert(at, slot);
        (_nearLeaf, _nearAt) = (number, at);
    }

    /// <summary>Removes a slot. Its key must still be in the table.</summary>
    public void Remove(int slot)
    {
        var key = keyOf(slot);
        var number = LeafOf(key);
        var leaf = _leaves[number];
        leaf.Remove(IndexIn(leaf, key), 1);
        if (number + 1 < _leaves.Count && Joins(number)) Join(number);
        else if (number > 0 && Joins(number - 1)) Join(number - 1);
    }

    /// <summary>The slots whose keys are at or above <paramref name="from"/> and below <paramref name="to"/>, which may
    /// be null. No other key is read. The table must not change meanwhile.</summary>
    public IEnumerable<int> Ascending(ReadOnlyMemory<byte> from, ReadOnlyMemory<byte>? to = null)
    {
        var ((number, at), (last, end)) = (PositionOf(from), PositionOf(to));
        for (; number <= last; number++, at = 0)
        {
            var (slots, count) = (_leaves[number].Slots, number == last ? end : _leaves[number].Count);
            for (; at < count; at++) yield return slots[at];
        }
    }

    /// <summary>The same slots, descending.</summary>
    public IEnumerable<int> Descending(ReadOnlyMemory<byte>? to, ReadOnlyMemory<byte> from = default)
    {
        var ((first, start), (last, end)) = (PositionOf(from), PositionOf(to));
        for (var number = last; number >= first; number--)
        {
            var (slots, lowest) = (_leaves[number].Slots, number == first ? start : 0);
            for (var at = number == last ? end : _leaves[number].Count; at > lowest;) yield return slots[--at];
        }
    }

    /// <summary>How many keys are below this one; all of them if it is null.</summary>
    public int CountBelow(ReadOnlyMemory<byte>? key)
    {
        var (number, count) = PositionOf(key);
        for (var i = 0; i < number; i++) count += _leaves[i].Count;
        return count;
    }

    // Where the keys at or above this one begin; the end if it is null.
    private (int Leaf, int At) PositionOf(ReadOnlyMemory<byte>? key)
    {
        if (key is not { Span: var bytes }) return (_leaves.Count - 1, _leaves[^1].Count);
        var number = LeafOf(bytes);
        return (number, IndexIn(_leaves[number], bytes));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsOf(int number, ReadOnlySpan<byte> key) =>
        number < _leaves.Count && key.SequenceCompareTo(_leaves[number].From) >= 0
        && (number == _leaves.Count - 1 || key.SequenceCompareTo(_leaves[number + 1].From) < 0);

    // The leaf whose range contains the key.
    private int LeafOf(ReadOnlySpan<byte> key)
    {
        int low = 1, high = _leaves.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (key.SequenceCompareTo(_leaves[middle].From) < 0) high = middle;
            else low = middle + 1;
        }

        return low - 1;
    }

    // The first index in the leaf whose key is not below this one.
    private int IndexIn(Leaf leaf, ReadOnlySpan<byte> key) => IndexIn(leaf, key, 0, leaf.Count);

    // Like IndexIn, but by exponential search from a likely index (Bentley, Yao: An almost optimal algorithm for
    // unbounded searching, 1976).
    private int IndexNear(Leaf leaf, ReadOnlySpan<byte> key, int at)
    {
        int low = 0, high = leaf.Count;
        for (var step = 1; at >= low && at < high; step *= 2)
        {
            if (keyOf(leaf.Slots[at]).SequenceCompareTo(key) < 0) (low, at) = (at + 1, at + step);
            else (high, at) = (at, at - step);
        }

        return IndexIn(leaf, key, low, high);
    }

    private int IndexIn(Leaf leaf, ReadOnlySpan<byte> key, int low, int high)
    {
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (keyOf(leaf.Slots[middle]).SequenceCompareTo(key) < 0) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    // Moves the slots from this index on to a new leaf. If there are none, the new leaf is for the key being added.
    private void Split(int number, int at, ReadOnlySpan<byte> key)
    {
        var leaf = _leaves[number];
        var first = at < leaf.Count ? keyOf(leaf.Slots[at]) : key;
        var next = new Leaf(Separator(keyOf(leaf.Slots[at - 1]), first));
        next.Insert(0, leaf.Slots.AsSpan(at, leaf.Count - at));
        leaf.Remove(at, leaf.Count - at);
        _leaves.Insert(number + 1, next);
        Bytes += LeafBytes + next.From.Length;
    }

    /// <summary>
    /// The shortest key that is greater than <paramref name="below"/> and not greater than <paramref name="first"/>.
    /// </summary>
    internal static byte[] Separator(ReadOnlySpan<byte> below, ReadOnlySpan<byte> first) =>
        first[..(below.CommonPrefixLength(first) + 1)].ToArray();

    private bool Joins(int number) => _leaves[number].Count + _leaves[number + 1].Count <= LeafSize / 2;

    private void Join(int number)
    {
        var next = _leaves[number + 1];
        _leaves[number].Insert(_leaves[number].Count, next.Slots.AsSpan(0, next.Count));
        _leaves.RemoveAt(number + 1);
        Bytes -= LeafBytes + next.From.Length;
    }
}
