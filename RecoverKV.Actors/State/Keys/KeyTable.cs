using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>
/// Keys and their values in numbered slots. A key keeps its slot until it is removed. Slots are indexed by hash for
/// lookups and by key order for ranges. The table grows in small steps, so no write waits for all keys to be copied.
/// Not thread-safe.
/// </summary>
/// <remarks>A deleted key keeps its slot and its hash as a <i>tombstone</i>, which has no record: its key is read from
/// its last change. Deleting a key therefore moves its bytes to the key history, and takes hardly any more memory. Only
/// the members that name tombstones see them.</remarks>
internal sealed class KeyTable
{
    private static readonly RecordAddress NoRecord = new(-1, 0);

    private readonly RecordMemory _records;
    private readonly KeyOrder _order, _tombstones;
    private readonly History? _history;
    private readonly Paged<Entry> _slots = new();
    private readonly SlotsByHash _byHash = new();

    // The head of the list of free slots, plus 1; 0 if the list is empty.
    private int _free;

    private struct Entry
    {
        public RecordAddress Record;

        /// <summary>
        /// R13: the key's last change in <see cref="History"/>. In a free slot, it is the next free slot plus 1, or 0.
        /// Between <see cref="Append"/> and <see cref="Index"/>, it is the key's hash.
        /// </summary>
        public long Change;

        public readonly bool IsTombstone => Record.Segment < 0;
    }

    /// <param name="history">Has the keys of the tombstones; null if there will be none.</param>
    public KeyTable(History? history = null)
    {
        _history = history;
        _tombstones = new KeyOrder(slot => TombstoneKey(slot).Span);
        _records = new RecordMemory((slot, record) => _slots[slot].Record = record);
        _order = new KeyOrder(slot => _records.KeyBytes(_slots[slot].Record));
    }

    public int Count { get; private set; }

    /// <summary>The approximate memory used by the records, their entries and both indexes.</summary>
    public long Bytes => _records.LiveBytes + BytesOfKey * (long)Count;

    public int TombstoneCount { get; private set; }

    /// <summary>The part of the entries and indexes that the tombstones use.</summary>
    public long TombstoneBytes => BytesOfKey * (long)TombstoneCount;

    /// <summary>The memory that it really has, with removed records, tombstones and free slots.</summary>
    public long HeldBytes => _records.HeldBytes + IndexBytes;

    /// <summary>The memory in which its keys can be overwritten and deleted.</summary>
    public long NeededBytes => _records.NeededBytes + IndexBytes + BytesToDelete * (long)Count;

    private long IndexBytes => _slots.Bytes + _byHash.Bytes + _order.Bytes + _tombstones.Bytes;

    /// <inheritdoc cref="RecordMemory.Quota"/>
    public long Quota
    {
        get => _records.Quota;
        set => _records.Quota = value;
    }

    /// <summary>An approximate upper bound of the keys' size in a checkpoint.</summary>
    public long FileBytes => _records.LiveBytes;

    /// <summary>What a key adds to <see cref="Bytes"/> at most.</summary>
    public static long MaxBytes(Key key, int valueLength) =>
        BytesOfKey + RecordMemory.Header + key.Length + valueLength + RecordFields.MaxBytes;

    /// <summary>What a record adds to <see cref="Bytes"/>.</summary>
    public static long BytesOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields) =>
        BytesOfKey + RecordMemory.Header + key.Length + value.Length
        + fields.Write(stackalloc byte[RecordFields.MaxBytes]);

    // The entry, a share of a hash bucket, and a position in a half-full leaf of the ordered index.
    private const int BytesOfKey = 16 + 20 + 2 * sizeof(int);

    // A change has 23 bytes where a record has its header. A tombstone is in an ordered index, and the end of a lease
    // sorts its slots.
    private const int BytesToDelete = 23 - RecordMemory.Header + 6 + sizeof(int);

    /// <summary>The slot of a key; -1 if it is absent.</summary>
    public int Find(Key key) => Find(key.Bytes.Span, key.GetHashCode());

    /// <summary>The slot of a key whose hash is known; -1 if it is absent.</summary>
    public int Find(ReadOnlySpan<byte> key, int hash)
    {
        var search = _byHash.Find(hash);
        while (search.Next() is >= 0 and var slot)
            if (_slots[slot] is { IsTombstone: false } entry && _records.KeyBytes(entry.Record).SequenceEqual(key))
                return slot;
        return -1;
    }

    /// <summary>The slot of a key's tombstone; -1 if it has none.</summary>
    public int FindTombstone(Key key)
    {
        if (TombstoneCount == 0) return -1;
        var search = _byHash.Find(key.GetHashCode());
        while (search.Next() is >= 0 and var slot)
            if (IsTombstone(slot) && TombstoneKey(slot).Span.SequenceEqual(key.Bytes.Span)) return slot;
        return -1;
    }

    public bool IsTombstone(int slot) => _slots[slot].IsTombstone;

    public ReadOnlyMemory<byte> TombstoneKey(int slot) => _history!.KeyOf(_slots[slot].Change);

    /// <summary>
    /// Prefetches the data of many keys before they are looked up, so that their cache misses overlap. Changes nothing.
    /// </summary>
    /// <param name="hashes">The hashes of the keys.</param>
    /// <param name="history">The key history, if the keys are about to be changed.</param>
    /// <param name="keysOnly">Whether to skip the values.</param>
    public void Prefetch(ReadOnlySpan<int> hashes, History? history = null, bool keysOnly = false)
    {
        foreach (var hash in hashes) _byHash.Prefetch(hash);
        Span<int> slots = stackalloc int[hashes.Length];
        var found = 0;
        foreach (var hash in hashes)
            if (_byHash.Find(hash).Next() is >= 0 and var slot) Cache.Prefetch(ref _slots[slots[found++] = slot]);
        foreach (var slot in slots[..found])
        {
            ref var entry = ref _slots[slot];
            if (entry.IsTombstone) continue;
            _records.Prefetch(entry.Record, keysOnly ? Cache.Line / 2 : 5 * Cache.Line / 2);
            history?.Prefetch(entry.Change);
        }
    }

    /// <summary>R13: the number of the last change of the key at the slot, if history still has it.</summary>
    public ref long Change(int slot) => ref _slots[slot].Change;

    public KeyRecord Record(int slot) => _records.Record(_slots[slot].Record);

    /// <summary>The key at the slot. Its bytes never change.</summary>
    public ReadOnlyMemory<byte> Key(int slot) => _records.Key(_slots[slot].Record);

    /// <summary>The value at the slot. Its bytes never change.</summary>
    public ReadOnlyMemory<byte> Value(int slot) => _records.Value(_slots[slot].Record);

    public RecordFields Fields(int slot) => _records.Fields(_slots[slot].Record);

    /// <summary>
    /// The slots of a range in ascending or descending key order. The table must not change during the enumeration.
    /// </summary>
    public IEnumerable<int> Within(KeyRange range, bool reverse) => Within(_order, range, reverse);

    /// <summary>The same for the tombstones.</summary>
    public IEnumerable<int> TombstonesWithin(KeyRange range, bool reverse) => Within(_tombstones, range, reverse);

    private static IEnumerable<int> Within(KeyOrder order, KeyRange range, bool reverse) =>
        reverse ? order.Descending(range.To, range.From) : order.Ascending(range.From, range.To);

    /// <summary>Counts the keys in a range, at about the cost of visiting a few hundred keys.</summary>
    public int CountWithin(KeyRange range) => CountWithin(_order, range);

    /// <summary>The same for the tombstones.</summary>
    public int CountTombstonesWithin(KeyRange range) => CountWithin(_tombstones, range);

    private static int CountWithin(KeyOrder order, KeyRange range) =>
        range.IsEmpty ? 0 : order.CountBelow(range.To) - order.CountBelow(range.From);

    /// <summary>The slots whose keys are at or above this one, in their order. The table must not change
    /// meanwhile.</summary>
    public IEnumerable<int> From(ReadOnlyMemory<byte> key) => _order.Ascending(key);

    /// <summary>Adds a key that is absent and returns its slot.</summary>
    public int Add(Key key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        var slot = Keep(key.Bytes.Span, value, fields);
        _byHash.Add(key.GetHashCode(), slot);
        return slot;
    }

    /// <summary>
    /// Adds a key during the bulk load of a new table and returns its slot. Lookups find it only after
    /// <see cref="Index"/>, which is faster than indexing each key.
    /// </summary>
    public int Append(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        var slot = Keep(key, value, fields);
        // Hash the key now, while it is in the CPU cache.
        _slots[slot].Change = Client.Key.HashOf(key);
        return slot;
    }

    private int Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        var slot = TakeSlot();
        _slots[slot].Record = _records.Add(slot, key, value, fields);
        Count++;
        _order.Add(slot, key);
        return slot;
    }

    /// <summary>Adds the keys that were appended since the last call to the hash index.</summary>
    /// <param name="expected">How many keys there will be, which spares the index most of its growth. It has not been
    /// verified, so it counts only as far as keys have arrived.</param>
    public void Index(long expected = 0)
    {
        const int Ahead = 16, MaxFactor = 64;
        _byHash.EnsureCapacity((int)Math.Clamp(expected, Count, Math.Min((long)MaxFactor * Count, int.MaxValue)));
        for (var slot = _byHash.Count; slot < Count; slot++)
        {
            if (slot + Ahead < Count) _byHash.Prefetch((int)_slots[slot + Ahead].Change);
            ref var change = ref _slots[slot].Change;
            _byHash.Add((int)change, slot);
            change = 0;
        }
    }

    /// <summary>Gives the key at the slot another value.</summary>
    public void Replace(int slot, ReadOnlySpan<byte> value, RecordFields fields)
    {
        ref var entry = ref _slots[slot];
        var before = entry.Record;
        entry.Record = _records.Add(slot, _records.KeyBytes(before), value, fields);
        Release(before);
    }

    /// <summary>Turns the key at the slot into a tombstone.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="change">The change that has deleted the key.</param>
    public void Delete(int slot, long change)
    {
        _order.Remove(slot);
        var record = _slots[slot].Record;
        _slots[slot] = new Entry { Record = NoRecord, Change = change };
        _tombstones.Add(slot, _records.KeyBytes(record));
        (Count, TombstoneCount) = (Count - 1, TombstoneCount + 1);
        Release(record);
    }

    /// <summary>R10: adds a tombstone and returns its slot, whose <see cref="Change"/> the caller sets next.</summary>
    public int AddTombstone(Key key)
    {
        var slot = TakeSlot();
        _slots[slot].Record = NoRecord;
        _tombstones.Add(slot, key.Bytes.Span);
        _byHash.Add(key.GetHashCode(), slot);
        TombstoneCount++;
        return slot;
    }

    /// <summary>Frees the slot of a tombstone, while the history still has its change.</summary>
    public void RemoveTombstone(int slot)
    {
        _tombstones.Remove(slot);
        _byHash.Remove(Client.Key.HashOf(TombstoneKey(slot).Span), slot);
        _slots[slot] = new Entry { Change = _free };
        _free = slot + 1;
        TombstoneCount--;
    }

    /// <inheritdoc cref="RecordMemory.Tidy"/>
    public void Tidy()
    {
        _records.Beside = BytesBesideRecords;
        _records.Tidy();
    }

    private long BytesBesideRecords => BytesOfKey * (long)_byHash.Count + (_history?.Bytes ?? 0);

    private void Release(RecordAddress record)
    {
        _records.Beside = BytesBesideRecords;
        _records.Remove(record);
    }

    private int TakeSlot()
    {
        if (_free == 0) return _slots.Add();
        var slot = _free - 1;
        _free = (int)_slots[slot].Change;
        _slots[slot].Change = 0;
        return slot;
    }
}
