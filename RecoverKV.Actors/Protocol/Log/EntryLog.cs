using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Protocol;

/// <summary>
/// The entries of one replica, ordered by uid, gaps allowed (R3): which are appended, which of them are on disk, and
/// which fact holds which. Applied entries leave memory when they grow beyond a bound; the journal keeps them.
/// Not thread-safe.
/// </summary>
/// <remarks>Invariants: durable ⊆ held; every held uid from <see cref="MemoryFrom"/> on has its entry in memory; the
/// index covers exactly the held uids.</remarks>
internal sealed class EntryLog
{
    private const int SegmentSize = 1024;
    private readonly Dictionary<long, LogEntry[]> _segments = [];
    private readonly UidSet _held = new();
    private readonly UidSet _durable = new();
    private readonly FactIndex _index;
    private readonly Queue<(long Fact, UidRange Range)> _unpersisted = new();
    private readonly AppliedBytes _applied = new();
    private LogEntry[]? _spareSegment;
    private long _bytes;

    // The segment that was used last: entries are gone through in their order.
    private (long Number, LogEntry[] Entries) _recent = (-1, []);

    /// <summary>R10: the log of a replica that has a checkpoint: up to the settled uid as its index says.</summary>
    /// <param name="from">What the checkpoint says.</param>
    /// <param name="pieceBytes">How rough the index of facts may be.</param>
    public EntryLog(LogBase from, long pieceBytes = FactIndex.PieceBytes)
    {
        _index = new FactIndex(pieceBytes);
        var settled = new UidRange(new Uid(1), from.Settled);
        _held.Add(settled);
        _durable.Add(settled);
        _index.Restore(from.Index);
        MemoryFrom = from.Settled.Next;
        Compacted = from.Compacted;
    }

    /// <summary>R10: up to which uid entries need no replay, as they have left memory; where these are; and the first
    /// fact that holds another one, or <paramref name="none"/>.</summary>
    internal (Uid To, FactPiece[] Index, long ReplayFrom) Settled(long none)
    {
        var settled = _index.Seal();
        return (settled.Length == 0 ? Compacted : settled[^1].Range.Last, settled, _index.FirstAbove(Uid.Zero) ?? none);
    }

    /// <summary>What is appended, on disk or not.</summary>
    public UidSet Held => _held;

    /// <summary>What is on disk and part of the log: entries that were dropped do not count, even before their drop
    /// is on disk.</summary>
    public UidSet Durable => _durable;

    /// <summary>R10: entries up to this uid are in the state only.</summary>
    public Uid Compacted { get; private set; }

    /// <summary>R10: entries up to this uid, which have left memory, leave the journal, too.</summary>
    internal void Compact(Uid to)
    {
        if (to <= Compacted) return;
        Compacted = to;
        _index.Compact(to);
    }

    /// <summary>R10: the first fact that holds an entry above the uid, up to which all have left memory or are of no
    /// use; or <paramref name="none"/>.</summary>
    internal long FirstFactAbove(Uid uid, long none) => _index.FirstAbove(uid) ?? none;

    /// <inheritdoc cref="FactIndex.BytesAfter"/>
    internal long BytesAfter(Uid uid) => _index.BytesAfter(uid);

    /// <summary>Entries below this uid are in the journal only.</summary>
    public Uid MemoryFrom { get; private set; } = new(1);

    /// <summary>Roughly what the entries in memory take.</summary>
    public long BytesInMemory => _bytes;

    /// <summary>An upper estimate of its heap. An entry that is not applied yet also has its decoded request.</summary>
    internal long HeldBytes(Uid applied)
    {
        const long Decoded = 256, Entry = 64;
        var unapplied = Math.Clamp(_held.Highest - applied, 0, _bytes / Entry);
        return _bytes + _bytes / 8 + Decoded * unapplied + 2 * SegmentSize * Entry;
    }

    /// <summary>How many pieces the index of facts has.</summary>
    internal int IndexCount => _index.Count;

    /// <summary>The entry at the uid, if it is held and in memory.</summary>
    public LogEntry? Find(Uid uid) =>
        _segments.TryGetValue(uid.Value / SegmentSize, out var segment)
            && segment[uid.Value % SegmentSize] is { IsNone: false } entry
            ? entry
            : null;

    /// <summary>The entry at the uid, which must be held and in memory.</summary>
    public LogEntry this[Uid uid] => Slot(uid);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ref LogEntry Slot(Uid uid)
    {
        var number = uid.Value / SegmentSize;
        if (number != _recent.Number) _recent = (number, _segments[number]);
        return ref _recent.Entries[uid.Value % SegmentSize];
    }

    // Of what the journal gives back: peers ask for the newest, and the collector has less to move.
    private const long ReplayedBytes = 1024 * 1024;

    /// <summary>Whether entries come from the journal: few of them stay in memory, and none is worth a copy.</summary>
    internal bool IsReplaying { get; set; }

    /// <summary>The entry at the uid was applied: it is kept for peers only, apart from the message that it came with.
    /// </summary>
    public void Applied(Uid uid)
    {
        ref var slot = ref Slot(uid);
        slot = slot with { Encoded = IsReplaying ? slot.Encoded : _applied.Keep(slot.Encoded), Decoded = null };
    }

    /// <summary>The parts of the batch whose uids are not held yet, and that <paramref name="take"/> accepts.</summary>
    public IEnumerable<Batch> Lacking(Batch batch, Func<Uid, bool>? take = null)
    {
        foreach (var gap in _held.Missing(new UidRange(batch.First, batch.Last)).ToArray())
        {
            var first = gap.First;
            while (first <= gap.Last)
            {
                if (take is not null && !take(first))
                {
                    first = first.Next;
                    continue;
                }

                var last = first;
                while (last < gap.Last && (take is null || take(last.Next))) last = last.Next;
                yield return Slice(batch, first, last);
                first = last.Next;
            }
        }
    }

    /// <summary>Appends a batch of which no uid is held, with the number of the fact that journals it.</summary>
    public void Append(Batch batch, long fact)
    {
        var range = new UidRange(batch.First, batch.Last);
        long bytes = 0;
        for (var number = range.First.Value / SegmentSize; number <= range.Last.Value / SegmentSize; number++)
        {
            if (_segments.ContainsKey(number)) continue;
            _segments.Add(number, _spareSegment ?? new LogEntry[SegmentSize]);
            _spareSegment = null;
        }

        var requests = batch.Requests.Items();
        for (var uid = range.First; uid <= range.Last; uid = uid.Next)
        {
            var entry = Slot(uid) = new LogEntry(batch.Epoch, requests[(int)(uid - range.First)]);
            _bytes += entry.Size;
            bytes += entry.Encoded.Length;
        }

        _held.Add(range);
        _index.Add(range, fact, bytes);
        _unpersisted.Enqueue((fact, range));
    }

    /// <summary>All facts up to this number are on disk.</summary>
    public void Persisted(long fact)
    {
        while (_unpersisted.TryPeek(out var next) && next.Fact <= fact)
        {
            _unpersisted.Dequeue();
            // What was dropped meanwhile is no longer in the index under this fact.
            _index.CopyTo(_durable, next.Fact, next.Range);
        }
    }

    /// <summary>R7: removes the entries of the range, all of which must be in memory.</summary>
    public void Drop(UidRange range)
    {
        foreach (var held in _held.Within(range).ToArray())
        {
            for (var uid = held.First; uid <= held.Last; uid = uid.Next)
            {
                ref var slot = ref Slot(uid);
                _bytes -= slot.Size;
                slot = default;
            }
        }

        _held.Remove(range);
        _durable.Remove(range);
        _index.Remove(range);
    }

    /// <summary>Lets entries up to <paramref name="applied"/> leave memory, oldest first, while the entries in memory
    /// take more than <paramref name="bytes"/>.</summary>
    public void Evict(Uid applied, long bytes)
    {
        if (IsReplaying) bytes = Math.Min(bytes, ReplayedBytes);
        var limit = Uid.Min(applied, _durable.Contiguous);
        while (_bytes > bytes && MemoryFrom <= limit)
        {
            ref var slot = ref Slot(MemoryFrom);
            _bytes -= slot.Size;
            slot = default;
            // All that was in the segment is gone.
            if (MemoryFrom.Value % SegmentSize == SegmentSize - 1)
            {
                _segments.Remove(MemoryFrom.Value / SegmentSize, out _spareSegment);
                _recent = (-1, []);
            }

            MemoryFrom = MemoryFrom.Next;
        }

        _index.Settle(below: MemoryFrom);
    }

    /// <summary>Consecutive entries on disk from <paramref name="range"/>'s first uid on, cut to the bounds; empty if
    /// the first is not there. All must be in memory.</summary>
    public Batch[] Read(UidRange range, int maxEntries, long maxBytes) =>
        EntryRun.Select(range, uid => _durable.Contains(uid) ? Find(uid) : null, maxEntries, maxBytes);

    /// <summary>The facts that hold the entries from <paramref name="first"/> on, and up to which uid they do; null if
    /// the first is not on disk. See <see cref="FactIndex.From"/>.</summary>
    public (long First, long Last, Uid To)? FactsFrom(Uid first, Uid last, long maxBytes)
    {
        foreach (var durable in _durable.Within(new UidRange(first, last)))
            return durable.First == first ? _index.From(first, durable.Last, maxBytes) : null;
        return null;
    }

    /// <summary>The part of a batch from one uid to another.</summary>
    public static Batch Slice(Batch batch, Uid first, Uid last)
    {
        if (first == batch.First && last == batch.Last) return batch;
        var requests = new WriteRequest[last - first + 1];
        for (var i = 0; i < requests.Length; i++) requests[i] = batch.Requests[(int)(first - batch.First) + i];
        return new Batch(batch.Epoch, first, requests);
    }
}
