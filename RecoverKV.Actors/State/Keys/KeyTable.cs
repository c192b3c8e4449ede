using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>
/// Keys, each with a value, in numbered slots: a key that stays keeps its slot. The slots stand by the hashes of the
/// keys, and for ranges in their order. Grows in small steps, so that no single write waits for all keys to be copied.
/// Not thread-safe.
/// </summary>
internal sealed class KeyTable
{
    private readonly Paged<Entry> _slots = new();
    private readonly RecordMemory _records;
    private readonly SlotsByHash _byHash = new();
    private readonly KeyOrder _order;

    // The first free slot + 1, from which the others follow; 0 if there is none.
    private int _free;

    private struct Entry
    {
        public RecordAddress Record;

        /// <summary>R13: the key's last change in <see cref="History"/>; of a free slot the next one + 1, or
        /// 0. Between <see cref="Append"/> and <see cref="Index"/> the key's hash.</summary>
        public long Change;
    }

    /// <summary>An empty table.</summary>
    public KeyTable()
    {
        _records = new RecordMemory((slot, record) => _slots[slot].Record = record);
        _order = new KeyOrder(slot => _records.KeyBytes(_slots[slot].Record));
    }

    /// <summary>How many keys there are.</summary>
    public int Count { get; private set; }

    /// <summary>Roughly what the keys take in memory, each with its entry, its hash, and its place in the
    /// order.</summary>
    public long Bytes => _records.LiveBytes + BytesOfKey * (long)Count;

    /// <inheritdoc cref="RecordMemory.Quota"/>
    public long Quota
    {
        get => _records.Quota;
        set => _records.Quota = value;
    }

    /// <summary>About the most that the keys take in a checkpoint.</summary>
    public long FileBytes => _records.FileBytes;

    /// <summary>What a key adds to <see cref="Bytes"/> at most.</summary>
    public static long MaxBytes(Key key, int valueLength) =>
        BytesOfKey + RecordMemory.Header + key.Length + valueLength + RecordFields.MaxBytes;

    // The entry, some of a bucket, and a place in the order with as much room.
    private const int BytesOfKey = 16 + 20 + 2 * sizeof(int);

    /// <summary>The slot of a key; -1 if it is absent.</summary>
    public int Find(Key key) => Find(key.Bytes.Span, key.GetHashCode());

    /// <summary>The same, by its bytes and its hash.</summary>
    public int Find(ReadOnlySpan<byte> key, int hash)
    {
        var search = _byHash.Find(hash);
        while (search.Next() is >= 0 and var slot)
            if (_records.KeyBytes(_slots[slot].Record).SequenceEqual(key)) return slot;
        return -1;
    }

    /// <summary>Looks at the places of many keys before each is searched for: the processor fetches them from memory
    /// beside each other then, and not one behind the other. Changes nothing.</summary>
    /// <param name="hashes">Those of the keys.</param>
    /// <param name="history">Where their last changes are, if they are about to be changed.</param>
    /// <param name="keysOnly">Whether nobody will look at their values.</param>
    public void Foresee(ReadOnlySpan<int> hashes, History? history = null, bool keysOnly = false)
    {
        foreach (var hash in hashes) _byHash.Prefetch(hash);
        Span<int> slots = stackalloc int[hashes.Length];
        var found = 0;
        foreach (var hash in hashes)
            if (_byHash.Find(hash).Next() is >= 0 and var slot) Cache.Prefetch(ref _slots[slots[found++] = slot]);
        foreach (var slot in slots[..found])
        {
            ref var entry = ref _slots[slot];
            _records.Prefetch(entry.Record, keysOnly ? Cache.Line / 2 : 5 * Cache.Line / 2);
            history?.Prefetch(entry.Change);
        }
    }

    /// <summary>R13: the number of the last change of the key at the slot, if history still has it.</summary>
    public ref long Change(int slot) => ref _slots[slot].Change;

    /// <summary>All of the record at the slot.</summary>
    public KeyRecord Record(int slot) => _records.Record(_slots[slot].Record);

    /// <summary>The key at the slot. Its bytes never change.</summary>
    public ReadOnlyMemory<byte> Key(int slot) => _records.Key(_slots[slot].Record);

    /// <summary>The value at the slot. Its bytes never change.</summary>
    public ReadOnlyMemory<byte> Value(int slot) => _records.Value(_slots[slot].Record);

    /// <summary>The fields of the record at the slot.</summary>
    public RecordFields Fields(int slot) => _records.Fields(_slots[slot].Record);

    /// <summary>The slots of the range in the order of their keys, or the other way round. The table must not change
    /// meanwhile.
    /// </summary>
    public IEnumerable<int> Within(KeyRange range, bool reverse)
    {
        foreach (var slot in reverse ? _order.Descending(range.To) : _order.Ascending(range.From))
        {
            if (!(reverse ? range.IsAtOrAboveFrom(Key(slot).Span) : range.IsBelowTo(Key(slot).Span))) yield break;
            yield return slot;
        }
    }

    /// <summary>How many keys a range has; at the cost of a few hundred of them.</summary>
    public int CountWithin(KeyRange range) =>
        range.IsEmpty ? 0 : _order.CountBelow(range.To) - _order.CountBelow(range.From);

    /// <summary>The slots whose keys are at or above this one, in their order. The table must not change
    /// meanwhile.</summary>
    public IEnumerable<int> From(ReadOnlyMemory<byte> key) => _order.Ascending(key);

    /// <summary>Adds a key that is absent, and says at which slot.</summary>
    public int Add(Key key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        var slot = Keep(key.Bytes.Span, value, fields);
        _byHash.Add(key.GetHashCode(), slot);
        return slot;
    }

    /// <summary>Adds a key that is absent, to a table that was empty, and says at which slot. It cannot be found before
    /// <see cref="Index"/>, which is faster for many of them.</summary>
    public int Append(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        var slot = Keep(key, value, fields);
        // Now, while the key is at hand.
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

    /// <summary>Lets all keys that were appended be found.</summary>
    public void Index()
    {
        const int Ahead = 16;
        _byHash.MakeRoom(Count);
        for (var slot = 0; slot < Count; slot++)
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
        _records.Remove(before);
    }

    /// <summary>Removes the key at the slot.</summary>
    public void Remove(int slot)
    {
        _order.Remove(slot);
        _byHash.Remove(Client.Key.HashOf(Key(slot).Span), slot);
        ref var entry = ref _slots[slot];
        _records.Remove(entry.Record);
        entry = new Entry { Change = _free };
        _free = slot + 1;
        Count--;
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
