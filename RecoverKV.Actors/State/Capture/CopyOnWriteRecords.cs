namespace RecoverKV.Actors.State;

/// <summary>
/// R10: copies of records as they were when a capture began, indexed by slot. It grows a page at a time. Not
/// thread-safe.
/// </summary>
internal sealed class CopyOnWriteRecords
{
    private const int PageSize = 256;
    private readonly SlotSet _slots = new();
    private readonly List<RecordAddress[]?> _pages = [];
    private readonly RecordMemory _records;

    public CopyOnWriteRecords() => _records = new RecordMemory((slot, address) => At(slot) = address);

    /// <summary>The memory used by the copies.</summary>
    public long Bytes => _records.LiveBytes;

    /// <summary>The same with the copies that were taken, and the index.</summary>
    public long HeldBytes => _records.HeldBytes + _slots.Bytes + (long)_pages.Count * PageSize * sizeof(long);

    public bool Has(int slot) => _slots.Contains(slot);

    public ReadOnlySpan<byte> Key(int slot) => _records.KeyBytes(At(slot));

    /// <summary>Copies the record of a slot.</summary>
    public void Add(int slot, in KeyRecord record)
    {
        while (_pages.Count <= slot / PageSize) _pages.Add(null);
        At(slot) = _records.Add(slot, record.Key.Span, record.Value.Span, record.Fields);
        _slots.Add(slot);
    }

    /// <summary>Removes and returns the copy for a slot, which must exist. Its bytes never change.</summary>
    public KeyRecord Take(int slot)
    {
        var record = _records.Record(At(slot));
        _records.Remove(At(slot));
        _slots.Remove(slot);
        return record;
    }

    private ref RecordAddress At(int slot) =>
        ref (_pages[slot / PageSize] ??= new RecordAddress[PageSize])[slot % PageSize];
}
