using System.Buffers.Binary;
using System.IO.Hashing;
using RecoverKV.Actors.State.Capture;
using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>
/// R13: the current keys and their history. A <i>point</i> is the number of the last change that a read sees. A read at
/// a point gives the same result until that point is compacted. Changes only by applying the log. Not thread-safe.
/// </summary>
internal sealed class KeySpace
{
    /// <summary>Reads at this point see everything.</summary>
    public const long Newest = long.MaxValue;

    private readonly KeyTable _keys;
    private readonly LeaseTable _leases;

    // The slots of restored keys that have yet to be attached to their leases.
    private List<int> _unbound = [];

    /// <param name="leases">The leases that keys can be attached to.</param>
    public KeySpace(LeaseTable leases)
    {
        _keys = new KeyTable(History);
        (_leases, Captured) = (leases, new CapturedKeys(_keys));
    }

    /// <summary>The current keys.</summary>
    public KeyTable Keys => _keys;

    /// <summary>Their earlier versions.</summary>
    public History History { get; } = new();

    /// <summary>R10: the keys that a checkpoint has yet to write.</summary>
    public CapturedKeys Captured { get; }

    /// <summary>A sum over all keys; see <see cref="KeyValueState.Digest"/>.</summary>
    public ulong Digest { get; private set; }

    /// <summary>How many keys this process has put, for the metrics.</summary>
    public long Puts { get; private set; }

    /// <summary>How many it has deleted.</summary>
    public long Deletes { get; private set; }

    /// <summary>Stores a value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="uid">The write.</param>
    /// <param name="revision">The revision that the write makes.</param>
    /// <param name="lease">The lease to attach the key to, which must exist; 0 for none.</param>
    public void Put(Key key, ReadOnlySpan<byte> value, long uid, long revision, long lease = 0)
    {
        Puts++;
        var fields = new RecordFields(uid, revision, revision, 1, lease);
        var slot = _keys.Find(key);
        if (slot >= 0)
        {
            Captured.Putting(slot);
            var before = _keys.Record(slot);
            Digest -= DigestOf(before);
            if (before.Fields.Lease != lease) _leases.Release(slot, before.Fields.Lease);
            ref var change = ref _keys.Change(slot);
            change = History.Add(revision, key.Bytes.Span, change, before);
            fields = fields with { Created = before.Fields.Created, Version = before.Fields.Version + 1 };
            _keys.Replace(slot, value, fields);
        }
        else
        {
            var change = History.Add(revision, key.Bytes.Span, TakeTombstone(key), null);
            slot = _keys.Add(key, value, fields);
            _keys.Change(slot) = change;
            Captured.Added(slot);
        }

        _leases.Bind(slot, lease);
        Digest += DigestOf(key.Bytes.Span, value, fields);
    }

    /// <summary>Removes the key at a slot.</summary>
    public void Delete(int slot, long revision)
    {
        Deletes++;
        var before = _keys.Record(slot);
        Digest -= DigestOf(before);
        _leases.Release(slot, before.Fields.Lease);
        var change = History.Add(revision, before.Key.Span, _keys.Change(slot), before, deletes: true);
        Captured.Deleting(slot);
        _keys.Delete(slot, change);
    }

    private long TakeTombstone(Key key)
    {
        if (_keys.FindTombstone(key) is not (>= 0 and var slot)) return 0;
        var change = _keys.Change(slot);
        _keys.RemoveTombstone(slot);
        return change;
    }

    /// <summary>Frees compacted history and its tombstones, in small steps.</summary>
    public void Sweep(int limit) => History.Sweep(limit, _keys.TombstoneCount == 0 ? null : DropTombstone);

    private void DropTombstone(long change, Key key)
    {
        if (_keys.FindTombstone(key) is >= 0 and var slot && _keys.Change(slot) == change) _keys.RemoveTombstone(slot);
    }

    /// <summary>The approximate memory used by the history, its stamps and the tombstones.</summary>
    public long HistoryBytes => History.Bytes + History.Stamps.Bytes + _keys.TombstoneBytes;

    /// <summary>A key at a point; null if it was absent.</summary>
    public KeyRecord? Find(Key key, long point = Newest) =>
        SlotOf(key, point) is >= 0 and var slot && TryRead(slot, point, out var record) ? record : null;

    private int SlotOf(Key key, long point) =>
        _keys.Find(key) is >= 0 and var slot ? slot : point < History.Last ? _keys.FindTombstone(key) : -1;

    /// <summary>Reads the key or tombstone at a slot as of a point; false if the key was absent.</summary>
    public bool TryRead(int slot, long point, out KeyRecord record)
    {
        var change = point >= History.Last ? 0 : History.FirstAfter(_keys.Change(slot), point);
        if (change == 0 && !_keys.IsTombstone(slot))
        {
            record = _keys.Record(slot);
            return true;
        }

        var before = change == 0 ? null : History[change].Before;
        record = before.GetValueOrDefault();
        return before is not null;
    }

    /// <summary>The key or the tombstone at a slot.</summary>
    public ReadOnlyMemory<byte> KeyAt(int slot) => _keys.IsTombstone(slot) ? _keys.TombstoneKey(slot) : _keys.Key(slot);

    /// <summary>The key's record after one of its changes; null if the change deleted it.</summary>
    public KeyRecord? After(long change, Key key)
    {
        if (History.Next(change) is not 0 and var next) return History[next].Before;
        return _keys.Find(key) is >= 0 and var slot ? _keys.Record(slot) : null;
    }

    /// <summary>
    /// The keys of a range at a point, ascending or descending. The record is null for a key that was absent then.
    /// Nothing may change during the enumeration.
    /// </summary>
    public IEnumerable<(ReadOnlyMemory<byte> Key, KeyRecord? Record)> Within(
        KeyRange range, bool reverse, long point) => Slots(range, reverse, point)
        .Select(slot => TryRead(slot, point, out var record) ? (record.Key, record) : (KeyAt(slot), (KeyRecord?)null));

    /// <summary>The slots of those keys, for <see cref="TryRead"/>.</summary>
    public IEnumerable<int> Slots(KeyRange range, bool reverse, long point) =>
        // The hash table finds one key several times faster than the order of keys does.
        range.Single is { } key ? SlotOf(key, point) is >= 0 and var slot ? [slot] : []
        : point >= History.Last || _keys.TombstoneCount == 0 ? _keys.Within(range, reverse)
        : WithTombstones(range, reverse);

    /// <summary>The keys and tombstones of a range in ascending order, each with the number of its last change, which
    /// may be compacted. Nothing may change during the enumeration.</summary>
    public IEnumerable<(Key Key, long Change)> LastChanges(KeyRange range) =>
        WithTombstones(range, reverse: false).Select(slot => (new Key(KeyAt(slot)), _keys.Change(slot)));

    private IEnumerable<int> WithTombstones(KeyRange range, bool reverse)
    {
        using var keys = _keys.Within(range, reverse).GetEnumerator();
        using var deleted = _keys.TombstonesWithin(range, reverse).GetEnumerator();
        var (hasKey, hasDeleted) = (keys.MoveNext(), deleted.MoveNext());
        while (hasKey || hasDeleted)
        {
            var isKey = !hasDeleted
                || hasKey && IsFirst(_keys.Key(keys.Current), _keys.TombstoneKey(deleted.Current), reverse);
            yield return isKey ? keys.Current : deleted.Current;
            if (isKey) hasKey = keys.MoveNext();
            else hasDeleted = deleted.MoveNext();
        }
    }

    private static bool IsFirst(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> other, bool reverse) =>
        key.Span.SequenceCompareTo(other.Span) < 0 != reverse;

    /// <summary>
    /// The number of keys and tombstones that a historical read of the range visits. It may differ between replicas.
    /// </summary>
    public long PassedWithin(KeyRange range) => _keys.CountWithin(range) + _keys.CountTombstonesWithin(range);

    /// <summary>How many keys a range has at a point.</summary>
    public long Count(KeyRange range, long point) =>
        CountByIndex(range, point) ?? Within(range, false, point).LongCount(k => k.Record is not null);

    /// <summary>The same from the number of current keys, and the creations and deletions since. Null if visiting the
    /// keys is faster, if it would take more than a few milliseconds, or within a revision.</summary>
    public long? CountByIndex(KeyRange range, long point)
    {
        const long maxChanges = 128 * 1024, changesPerKey = 4;
        if (range.Single is not null) return null;
        long count = _keys.CountWithin(range);
        if (point >= History.Last) return count;
        if (History.Last - point > Math.Min(maxChanges, changesPerKey * (count + _keys.CountTombstonesWithin(range)))
            || point >= History.First && History.RevisionOf(point) == History.RevisionOf(point + 1))
            return null;
        for (var change = point + 1; change <= History.Last; change++)
        {
            var kind = History.KindOf(change);
            if (kind is ChangeKind.Created or ChangeKind.Deleted && range.Contains(new Key(History.KeyOf(change))))
                count += kind == ChangeKind.Created ? -1 : 1;
        }

        return count;
    }

    /// <summary>
    /// R10: restores a key from a checkpoint; ascending order is fastest. Call <see cref="Restored"/> after the last
    /// key and the last lease.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="fields">Its metadata.</param>
    /// <param name="digest">What it adds to the digest.</param>
    public void Restore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields, ulong digest)
    {
        var slot = _keys.Append(key, value, fields);
        if (fields.Lease != 0) _unbound.Add(slot);
        Digest += digest;
    }

    /// <summary>R10: indexes the restored keys, so that lookups find them, and attaches them to their leases.</summary>
    /// <exception cref="FormatException">A key's lease does not exist.</exception>
    public void Restored()
    {
        _keys.Index();
        foreach (var slot in _unbound)
        {
            var lease = _keys.Fields(slot).Lease;
            if (_leases.Find(lease) is null)
                throw new FormatException(
                    $"key {new Key(_keys.Key(slot))} refers to lease {lease}, which does not exist");
            _leases.Bind(slot, lease);
        }

        _unbound = [];
    }

    /// <summary>R10: restores a row of history, after all keys.</summary>
    /// <exception cref="FormatException">It is malformed, or does not follow the one before.</exception>
    public void Restore(HistoryRow row) => History.Add(row, _keys, LastChangeOfDeleted);

    private ref long LastChangeOfDeleted(Key key)
    {
        var deleted = _keys.FindTombstone(key);
        return ref _keys.Change(deleted >= 0 ? deleted : _keys.AddTombstone(key));
    }

    /// <summary>What a key adds to the digest.</summary>
    public static ulong DigestOf(in KeyRecord record) => DigestOf(record.Key.Span, record.Value.Span, record.Fields);

    /// <summary>What a key adds to the digest.</summary>
    public static ulong DigestOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields)
    {
        Span<byte> numbers = stackalloc byte[5 * sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(numbers, fields.Uid);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[8..], fields.Created);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[16..], fields.Modified);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[24..], fields.Version);
        BinaryPrimitives.WriteInt64LittleEndian(numbers[32..], fields.Lease);
        // A key without a lease has the same digest as in versions that had no leases.
        if (fields.Lease == 0) numbers = numbers[..32];
        var hash = XxHash3.HashToUInt64(key, (long)XxHash3.HashToUInt64(numbers));
        return XxHash3.HashToUInt64(value, (long)hash);
    }
}
