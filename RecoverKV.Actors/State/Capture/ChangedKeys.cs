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

    // The deleted keys may use 1/DeletedShare of the keys' memory, or DeletedBytes if that is more. Beyond that, a full
    // capture costs a bounded multiple of the deletions.
    private const int DeletedShare = 32, BytesOfDeleted = 40;
    private const long DeletedBytes = 256 * 1024;

    // The most deleted keys that wait in one part, and the size of each there.
    private const int MaxEmitted = 32 * 1024, BytesOfEmitted = 2 * 72;

    // Emitted records below this size are copied into arrays of this size.
    private const int ChunkBytes = 64 * 1024;

    private Memory<byte> _chunk;
    private long _deletedBytes, _partBytes;
    private CopyOnWriteRecords _copies = new();
    private SlotSet _changed = new();
    private SlotSet _captured = new();
    private List<byte[]> _deleted = [];
    private StatePart? _part;
    private ReadOnlyMemory<byte> _next;

    /// <summary>Whether the next capture must contain all keys, because the set of changes is unknown.</summary>
    public bool IsAll { get; private set; }

    /// <summary>Whether a large delete has outrun the writing of the current capture. That capture has ended early and
    /// must not be used, and the next one is a full one.</summary>
    public bool IsOverrun { get; private set; }

    /// <summary>The memory that it has.</summary>
    public long HeldBytes => _deletedBytes + _copies.HeldBytes + _changed.Bytes + _captured.Bytes + PartBytes;

    private long PartBytes => _part is null ? 0 : _partBytes + _part.Keys.Count * (long)BytesOfEmitted;

    /// <summary>The deleted keys that wait for the next part, and that the history has freed.</summary>
    public long BytesFreedBy(History history) => _part?.BytesFreedBy(history) ?? 0;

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

    /// <summary>The key at the slot is about to be deleted, by a change that is in the history.</summary>
    public void Deleting(int slot, History history, long change)
    {
        if (IsDue(slot) && _part!.Keys.Count >= MaxEmitted)
        {
            Abandon();
            IsOverrun = true;
        }

        if (IsDue(slot))
        {
            // The history has a copy already.
            Emit(slot, history[change].Before);
            _part!.InHistory = (_part.InHistory is (var from, > 0) ? from : history.PositionOf(change), history.End);
        }

        _changed.Remove(slot);
        if (IsAll) return;
        _deleted.Add(keys.Key(slot).ToArray());
        _deletedBytes += _deleted[^1].Length + BytesOfDeleted;
        // This does not affect the capture in progress.
        if (_deleted.Count > maxDeleted || _deletedBytes > Math.Max(DeletedBytes, keys.Bytes / DeletedShare))
            (IsAll, _deleted, _deletedBytes) = (true, [], 0);
    }

    /// <summary>Begins a capture. An unfinished one must first be discarded with <see cref="Abandon"/>.</summary>
    public void Begin()
    {
        (_changed, _captured) = (_captured, _changed);
        _changed.Fill(false);
        if (IsAll) _captured.Fill(true);
        (_part, _partBytes) = (new StatePart { Deleted = _deleted }, _deletedBytes);
        (_deleted, _deletedBytes) = ([], 0);
        (IsAll, IsOverrun) = (false, false);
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
                part.OwnBytes = PartBytes;
                (_part, _partBytes) = (new StatePart(), 0);
                return part;
            }

            if (!_captured.Contains(slot)) continue;
            bytes -= Emit(slot);
            taken++;
        }

        part.OwnBytes = PartBytes;
        (_part, _copies, _chunk) = (null, new(), default);
        return part;
    }

    /// <summary>Discards an unfinished or lost capture. The next one contains all keys.</summary>
    public void Abandon()
    {
        IsAll = true;
        (_part, _copies, _chunk) = (null, new(), default);
        (_deleted, _deletedBytes) = ([], 0);
        _captured.Fill(false);
    }

    private bool IsDue(int slot) => _part is not null && _captured.Contains(slot);

    // Returns the size of the key and value in bytes.
    private int Emit(int slot, KeyRecord? deleted = null)
    {
        var record = _copies.Has(slot) ? Detach(_copies.Take(slot)) : deleted ?? Detach(keys.Record(slot));
        _captured.Remove(slot);
        _part!.Keys.Add(record);
        return record.Key.Length + record.Value.Length;
    }

    // The keys of a part are scattered over the segments. Their slices would keep all those segments in memory, also
    // after the table has freed them.
    private KeyRecord Detach(in KeyRecord record)
    {
        var (key, length) = (record.Key.Length, record.Key.Length + record.Value.Length);
        _partBytes += length;
        if (length >= ChunkBytes) return record;
        if (_chunk.Length < length)
            _chunk = GC.AllocateUninitializedArray<byte>((int)Math.Clamp(keys.Bytes, length, ChunkBytes));
        var copy = _chunk[..length];
        _chunk = _chunk[length..];
        record.Key.CopyTo(copy);
        record.Value.CopyTo(copy[key..]);
        return new KeyRecord(copy[..key], copy[key..], record.Fields);
    }
}
