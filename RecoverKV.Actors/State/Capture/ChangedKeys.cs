namespace RecoverKV.Actors.State;

/// <summary>
/// R10: which keys were changed since the last capture, and which of an earlier capture are still to be handed over.
/// Of what is put again before its turn a copy is kept: so the capture shows one uid while writes go on, and has its
/// keys in their order. What is deleted before its turn, or finds no room for a copy, is handed over at once, which
/// costs the checkpoint a page for that key alone. Not thread-safe.
/// </summary>
/// <param name="keys">The keys.</param>
/// <param name="mostDeleted">Beyond so many deletions nothing is remembered: the next capture has all keys.</param>
internal sealed class ChangedKeys(KeyTable keys, int mostDeleted)
{
    // Looked at in one step, to find what changed: a quarter of a millisecond.
    private const int StepSlots = 16 * 1024;

    // Keys that lie far apart are a page each to write: a part that reaches over so many slots ends with so many keys.
    private const int FarSlots = 2 * 1024, FarKeys = 32;

    // Copies take up to this share of what the keys take, or so many bytes.
    private const int CopiesShare = 8;
    private const long CopiesBytes = 8 * 1024 * 1024;

    private CopyOnWriteRecords _former = new();
    private SlotSet _changed = new();
    private SlotSet _captured = new();
    private List<byte[]> _deleted = [];
    private StatePart? _part;
    private ReadOnlyMemory<byte> _next;
    private bool _movesOn;

    /// <summary>Whether the next capture has all keys, as nobody knows what an earlier one left out.</summary>
    public bool IsAll { get; private set; }

    /// <summary>The key at the slot is about to be put again.</summary>
    public void Putting(int slot)
    {
        _changed.Add(slot);
        if (_movesOn || !IsDue(slot) || _former.Has(slot)) return;
        if (_former.Bytes < Math.Max(CopiesBytes, keys.Bytes / CopiesShare)) _former.Add(slot, keys.Record(slot));
        else HandOver(slot);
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
        if (IsDue(slot)) HandOver(slot);
        _changed.Remove(slot);
        if (IsAll) return;
        _deleted.Add(keys.Key(slot).ToArray());
        // What is under way is not touched by it.
        if (_deleted.Count > mostDeleted) (IsAll, _deleted) = (true, []);
    }

    /// <summary>Begins a capture; what was left of one before is given up with <see cref="Forget"/> first.</summary>
    /// <param name="movesOn">Whether keys are handed over as they are when it is their turn; only for specs.</param>
    public void Begin(bool movesOn = false)
    {
        _movesOn = movesOn;
        (_changed, _captured) = (_captured, _changed);
        _changed.Fill(false);
        if (IsAll) _captured.Fill(true);
        _part = new StatePart { Deleted = _deleted };
        _deleted = [];
        IsAll = false;
        _next = default;
    }

    /// <summary>The next part of the capture, about so many records beside those that could not wait; null when there
    /// are no more.</summary>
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
            bytes -= HandOver(slot);
            taken++;
        }

        (_part, _former) = (null, new());
        return part;
    }

    /// <summary>The capture under way is given up, or was lost: the next one has all keys.</summary>
    public void Forget()
    {
        IsAll = true;
        (_part, _former) = (null, new());
        _deleted = [];
        _captured.Fill(false);
    }

    private bool IsDue(int slot) => _part is not null && _captured.Contains(slot);

    // Says of how many bytes it is.
    private int HandOver(int slot)
    {
        var record = _former.Has(slot) ? _former.Take(slot) : keys.Record(slot);
        _captured.Remove(slot);
        _part!.Keys.Add(record);
        return record.Key.Length + record.Value.Length;
    }
}
