namespace RecoverKV.Actors.State;

/// <summary>
/// R10: tracks the keys changed since the last capture, and the keys that the current capture has yet to emit. A key
/// that is overwritten before it is emitted is copied first, so the capture shows one uid and stays in key order while
/// writes continue. A key that is deleted, or whose copy would exceed the memory limit, is emitted at once, which costs
/// the checkpoint a page write for that key alone. Not thread-safe.
/// </summary>
/// <param name="keys">The keys.</param>
/// <param name="maxDeleted">Tracking stops above this many deletions, and the next capture is a full one.</param>
internal sealed class ChangedKeys(KeyTable keys, int maxDeleted)
{
    // The slots scanned for changes in one step: about a quarter of a millisecond.
    private const int StepSlots = 16 * 1024;

    // Scattered keys cost a page write each, so a part that spans more than FarSlots ends once it has FarKeys keys.
    private const int FarSlots = 2 * 1024, FarKeys = 32;

    // Copies may use 1/CopiesShare of the keys' memory, or CopiesBytes if that is more.
    private const int CopiesShare = 8;
    private const long CopiesBytes = 8 * 1024 * 1024;

    private CopyOnWriteRecords _copies = new();
    private SlotSet _changed = new();
    private SlotSet _captured = new();
    private List<byte[]> _deleted = [];
    private StatePart? _part;
    private ReadOnlyMemory<byte> _next;

    /// <summary>Whether the next capture must contain all keys, because the set of changes is unknown.</summary>
    public bool IsAll { get; private set; }

    /// <summary>Called before the key in the slot is overwritten.</summary>
    public void Putting(int slot)
    {
        _changed.Add(slot);
        if (!IsDue(slot) || _copies.Has(slot)) return;
        if (_copies.Bytes < Math.Max(CopiesBytes, keys.Bytes / CopiesShare)) _copies.Add(slot, keys.Record(slot));
        else Emit(slot);
    }

    /// <summary>A key was added at the slot.</summary>
    public void Added(int slot)
    {
        _captured.Remove(slot);
        _changed.Add(slot);
    }

    /// <summary>The key at the slot is about to be deleted.</summary>
    public void Deleting(int slot)
    {
        if (IsDue(slot)) Emit(slot);
        _changed.Remove(slot);
        if (IsAll) return;
        _deleted.Add(keys.Key(slot).ToArray());
        // This does not affect the capture in progress.
        if (_deleted.Count > maxDeleted) (IsAll, _deleted) = (true, []);
    }

    /// <summary>Begins a capture. An unfinished one must first be discarded with <see cref="Abandon"/>.</summary>
    public void Begin()
    {
        (_changed, _captured) = (_captured, _changed);
        _changed.Fill(false);
        if (IsAll) _captured.Fill(true);
        _part = new StatePart { Deleted = _deleted };
        _deleted = [];
        IsAll = false;
        _next = default;
    }

    /// <summary>
    /// Returns the next part, or null at the end. Keys that had to be emitted early do not count towards the limits.
    /// </summary>
    public StatePart? Next(int records, long bytes)
    {
        if (_part is not { } part) return null;
        var (looked, taken) = (0, 0);
        foreach (var slot in keys.From(_next))
        {
            if (looked++ == StepSlots || taken >= records || bytes <= 0 || looked > FarSlots && taken >= FarKeys)
            {
                _next = keys.Key(slot).ToArray();
                _part = new StatePart();
                return part;
            }

            if (!_captured.Contains(slot)) continue;
            bytes -= Emit(slot);
            taken++;
        }

        (_part, _copies) = (null, new());
        return part;
    }

    /// <summary>Discards an unfinished or lost capture. The next one contains all keys.</summary>
    public void Abandon()
    {
        IsAll = true;
        (_part, _copies) = (null, new());
        _deleted = [];
        _captured.Fill(false);
    }

    private bool IsDue(int slot) => _part is not null && _captured.Contains(slot);

    // Returns the size of the key and value in bytes.
    private int Emit(int slot)
    {
        var record = _copies.Has(slot) ? _copies.Take(slot) : keys.Record(slot);
        _captured.Remove(slot);
        _part!.Keys.Add(record);
        return record.Key.Length + record.Value.Length;
    }
}
