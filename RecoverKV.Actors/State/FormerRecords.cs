namespace RecoverKV.Actors.State;

/// <summary>
/// R10: copies of records as they were when a capture began, by their slots. It only grows, page by page, and is
/// dropped as a whole. Not thread-safe.
/// </summary>
internal sealed class FormerRecords
{
    private const int PageSize = 256;
    private readonly SlotSet _slots = new();
    private readonly List<RecordAddress[]?> _pages = [];

    // Nothing is removed, so nothing moves.
    private readonly RecordMemory _records = new(static (_, _) => { });

    /// <summary>What the records take.</summary>
    public long Bytes => _records.UsedBytes;

    /// <summary>Whether it has that of a slot.</summary>
    public bool Has(int slot) => _slots.Contains(slot);

    /// <summary>That of a slot, which it must have. Its bytes never change.</summary>
    public KeyRecord this[int slot] => _records.Record(_pages[slot / PageSize]![slot % PageSize]);

    /// <summary>Copies the record of a slot.</summary>
    public void Add(int slot, in KeyRecord record)
    {
        while (_pages.Count <= slot / PageSize) _pages.Add(null);
        var page = _pages[slot / PageSize] ??= new RecordAddress[PageSize];
        page[slot % PageSize] = _records.Add(slot, record.Key.Span, record.Value.Span, record.Fields);
        _slots.Add(slot);
    }
}
