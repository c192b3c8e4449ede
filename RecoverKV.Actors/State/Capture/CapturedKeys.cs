namespace RecoverKV.Actors.State.Capture;

/// <summary>
/// R10: the keys that the current capture has yet to emit. A key that is overwritten or deleted before its turn is
/// copied first, so the capture shows one uid and stays in key order while writes continue. Not thread-safe.
/// </summary>
internal sealed class CapturedKeys
{
    // The slots visited in one step: about a quarter of a millisecond.
    private const int StepSlots = 16 * 1024;

    // Copies may use 1/CopiesShare of the keys' memory, or CopiesBytes if that is more.
    private const int CopiesShare = 8;
    private const long CopiesBytes = 8 * 1024 * 1024;

    // Rows stay below the threshold of the large object heap.
    private const int RowBytes = 64 * 1024;

    // The number of a deleted key in the queue, and the address of its copy.
    private const int BytesOfDeleted = 16;

    private readonly KeyTable _keys;
    private readonly SlotSet _pending = new();

    // The deleted keys are numbered from 0, because their slots may be reused.
    private readonly PriorityQueue<int, int> _deletedOrder;
    private CopyOnWriteRecords _overwritten = new(), _deleted = new();
    private int _deletions;

    private ReadOnlyMemory<byte> _next;
    private bool _isActive, _hasVisitedAll;
    private long _maxCopies;

    // The part that is being filled, and its open row.
    private StatePart _part = new();
    private byte[] _row = [];
    private int _rowLength;

    public CapturedKeys(KeyTable keys)
    {
        _keys = keys;
        _deletedOrder = new(Comparer<int>.Create((one, other) => DeletedKey(one).SequenceCompareTo(DeletedKey(other))));
    }

    /// <summary>Whether the writes have outrun the current capture, which has ended early and must not be used.
    /// </summary>
    public bool IsOverrun { get; private set; }

    /// <summary>Whether the capture must hurry in order not to be overrun.</summary>
    public bool IsPressed => 4 * CopiedBytes > _maxCopies;

    public long HeldBytes => _overwritten.HeldBytes + _deleted.HeldBytes + _pending.Bytes
        + (long)_deletedOrder.Capacity * 2 * sizeof(int);

    private long CopiedBytes => _overwritten.Bytes + _deleted.Bytes + (long)_deletions * BytesOfDeleted;

    /// <summary>Called before the key in the slot is overwritten.</summary>
    public void Putting(int slot)
    {
        if (_pending.Contains(slot) && !_overwritten.Has(slot) && HasMemory())
            _overwritten.Add(slot, _keys.Record(slot));
    }

    public void Added(int slot) => _pending.Remove(slot);

    /// <summary>Called before the key in the slot is deleted.</summary>
    public void Deleting(int slot)
    {
        if (!_pending.Contains(slot) || !HasMemory()) return;
        _deleted.Add(_deletions, Take(slot));
        _deletedOrder.Enqueue(_deletions, _deletions);
        _deletions++;
    }

    public void Begin()
    {
        End();
        _pending.Fill(true);
        (_isActive, _hasVisitedAll, IsOverrun) = (true, false, false);
        _maxCopies = Math.Max(CopiesBytes, _keys.Bytes / CopiesShare);
    }

    /// <summary>Returns the next part, or null at the end.</summary>
    public StatePart? Next(int records, long bytes)
    {
        if (!_isActive) return null;
        var steps = StepSlots;
        foreach (var slot in _hasVisitedAll ? [] : _keys.From(_next))
        {
            while (!IsFull() && _deletedOrder.TryPeek(out var deleted, out _)
                && DeletedKey(deleted).SequenceCompareTo(_keys.Key(slot).Span) < 0)
                Emit(_deleted.Take(_deletedOrder.Dequeue()));
            if (IsFull() || steps-- == 0)
            {
                _next = _keys.Key(slot).ToArray();
                return TakePart();
            }

            if (_pending.Contains(slot)) Emit(Take(slot));
        }

        _hasVisitedAll = true;
        while (!IsFull() && _deletedOrder.TryDequeue(out var deleted, out _)) Emit(_deleted.Take(deleted));
        if (_deletedOrder.Count == 0) End();
        return TakePart();

        bool IsFull() => records <= 0 || bytes <= 0;

        void Emit(in KeyRecord record) => (records, bytes) = (records - 1, bytes - Append(record));
    }

    /// <summary>Discards the rest of the capture.</summary>
    public void End()
    {
        _pending.Fill(false);
        _deletedOrder.Clear();
        _deletedOrder.TrimExcess();
        (_isActive, _next, _overwritten, _deleted, _deletions) = (false, default, new(), new(), 0);
    }

    private bool HasMemory()
    {
        if (CopiedBytes < _maxCopies) return true;
        End();
        IsOverrun = true;
        return false;
    }

    private ReadOnlySpan<byte> DeletedKey(int number) => _deleted.Key(number);

    private KeyRecord Take(int slot)
    {
        _pending.Remove(slot);
        return _overwritten.Has(slot) ? _overwritten.Take(slot) : _keys.Record(slot);
    }

    // A slice would keep its whole segment in memory, also after the table has freed it.
    private int Append(in KeyRecord record)
    {
        var most = KeyBlock.MaxNumbers + record.Key.Length + record.Value.Length;
        if (_rowLength + most > _row.Length)
        {
            CloseRow();
            _row = GC.AllocateUninitializedArray<byte>(Math.Max(most, (int)Math.Min(_keys.Bytes, RowBytes)));
        }

        _rowLength += KeyBlock.Write(_row.AsSpan(_rowLength), record.Key.Span, record.Value.Span, record.Fields);
        return record.Key.Length + record.Value.Length;
    }

    private void CloseRow()
    {
        if (_rowLength > 0) _part.Rows.Add(KeyRow.Of(_row.AsMemory(0, _rowLength)));
        (_row, _rowLength) = ([], 0);
    }

    private StatePart TakePart()
    {
        CloseRow();
        (var part, _part) = (_part, new StatePart());
        return part;
    }
}
