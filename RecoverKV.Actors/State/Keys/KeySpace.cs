using System.Buffers.Binary;
using System.IO.Hashing;
using RecoverKV.Client;

namespace RecoverKV.Actors.State;

/// <summary>
/// R13: the keys as they are, and as they were while history has it. A *point* is the number of the last change that
/// counts: what is read at a point does not change as long as history reaches back to it. Changes only by applying the
/// log. Not thread-safe.
/// </summary>
internal sealed class KeySpace
{
    /// <summary>Reads at this point see everything.</summary>
    public const long Newest = long.MaxValue;

    private readonly KeyTable _keys = new();

    // Deleted keys of which history tells: each has its last change, and no value.
    private readonly KeyTable _gone = new();
    private readonly LeaseTable _leases;

    /// <param name="leases">The leases that keys may end with.</param>
    /// <param name="mostGone">R10: beyond so many deletions since a capture the next one has all keys.</param>
    public KeySpace(LeaseTable leases, int mostGone) =>
        (_leases, Changed) = (leases, new ChangedKeys(_keys, mostGone));

    /// <summary>The keys as they are.</summary>
    public KeyTable Keys => _keys;

    /// <summary>What they were.</summary>
    public History History { get; } = new();

    /// <summary>R10: which keys the next checkpoint must have.</summary>
    public ChangedKeys Changed { get; }

    /// <summary>A sum over all keys; see <see cref="KeyValueState.Digest"/>.</summary>
    public ulong Digest { get; private set; }

    /// <summary>Stores a value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="uid">The write.</param>
    /// <param name="revision">The revision that the write makes.</param>
    /// <param name="lease">The lease that the key ends with, which must be there; 0: none.</param>
    public void Put(Key key, ReadOnlySpan<byte> value, long uid, long revision, long lease = 0)
    {
        var fields = new RecordFields(uid, revision, revision, 1, lease);
        var slot = _keys.Find(key);
        if (slot >= 0)
        {
            Changed.Putting(slot);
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
            var change = History.Add(revision, key.Bytes.Span, TakeGone(key), null);
            slot = _keys.Add(key, value, fields);
            _keys.Change(slot) = change;
            Changed.Added(slot);
        }

        _leases.Bind(slot, lease);
        Digest += DigestOf(key.Bytes.Span, value, fields);
    }

    /// <summary>Removes the key at a slot.</summary>
    public void Delete(int slot, long revision)
    {
        Changed.Deleting(slot);
        var before = _keys.Record(slot);
        Digest -= DigestOf(before);
        _leases.Release(slot, before.Fields.Lease);
        var change = History.Add(revision, before.Key.Span, _keys.Change(slot), before);
        var key = new Key(before.Key);
        _gone.Change(_gone.Add(key, default, default)) = change;
        _keys.Remove(slot);
    }

    private long TakeGone(Key key)
    {
        if (_gone.Count == 0 || _gone.Find(key) is not (>= 0 and var slot)) return 0;
        var change = _gone.Change(slot);
        _gone.Remove(slot);
        return change;
    }

    /// <summary>Takes history that is of no use any more out of memory, in small steps.</summary>
    public void Sweep(int most) => History.Sweep(most, _gone.Count == 0 ? null : Forget);

    private void Forget(long change, Key key)
    {
        if (_gone.Find(key) is >= 0 and var slot && _gone.Change(slot) == change) _gone.Remove(slot);
    }

    /// <summary>Roughly what all of it takes in memory beyond the keys as they are.</summary>
    public long HistoryBytes => History.Bytes + _gone.Bytes;

    /// <summary>A key at a point; null if it was absent.</summary>
    public KeyRecord? Find(Key key, long point = Newest)
    {
        if (_keys.Find(key) is >= 0 and var slot) return At(_keys, slot, point);
        return point < History.Last && _gone.Find(key) is >= 0 and var gone ? At(_gone, gone, point) : null;
    }

    private KeyRecord? At(KeyTable table, int slot, long point)
    {
        var change = point >= History.Last ? 0 : History.FirstBehind(table.Change(slot), point);
        return change != 0 ? History[change].Before : table == _keys ? _keys.Record(slot) : null;
    }

    /// <summary>What a key was after a change of it; null if that deleted it.</summary>
    public KeyRecord? After(long change, Key key)
    {
        if (History.Behind(change) is not 0 and var next) return History[next].Before;
        return _keys.Find(key) is >= 0 and var slot ? _keys.Record(slot) : null;
    }

    /// <summary>The keys of a range at a point, in their order or the other way round; null for those that were not
    /// there then. Nothing may change meanwhile.</summary>
    public IEnumerable<(ReadOnlyMemory<byte> Key, KeyRecord? Record)> Within(KeyRange range, bool reverse, long point)
    {
        if (point >= History.Last)
        {
            foreach (var slot in _keys.Within(range, reverse))
            {
                var record = _keys.Record(slot);
                yield return (record.Key, record);
            }

            yield break;
        }

        using var keys = _keys.Within(range, reverse).GetEnumerator();
        using var gone = _gone.Within(range, reverse).GetEnumerator();
        var (hasKey, hasGone) = (keys.MoveNext(), gone.MoveNext());
        while (hasKey || hasGone)
        {
            var isKey = !hasGone || hasKey && IsFirst(_keys.Key(keys.Current), _gone.Key(gone.Current), reverse);
            var (table, slot) = isKey ? (_keys, keys.Current) : (_gone, gone.Current);
            yield return (table.Key(slot), At(table, slot, point));
            if (isKey) hasKey = keys.MoveNext();
            else hasGone = gone.MoveNext();
        }
    }

    private static bool IsFirst(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> other, bool reverse) =>
        key.Span.SequenceCompareTo(other.Span) < 0 != reverse;

    /// <summary>How many keys are passed to find those of a range in the past. Another replica may pass more or
    /// fewer.</summary>
    public long PassedWithin(KeyRange range) => _keys.CountWithin(range) + _gone.CountWithin(range);

    /// <summary>How many keys a range has at a point.</summary>
    public long Count(KeyRange range, long point) => point >= History.Last
        ? _keys.CountWithin(range)
        : Within(range, false, point).LongCount(k => k.Record is not null);

    /// <summary>R10: puts a key of a checkpoint back; in their order is fastest. Leases come before, and
    /// <see cref="Restored"/> behind.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its value.</param>
    /// <param name="fields">The rest.</param>
    /// <param name="digest">What it adds to the digest.</param>
    /// <exception cref="FormatException">Its lease is not there.</exception>
    public void Restore(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, RecordFields fields, ulong digest)
    {
        if (fields.Lease != 0 && _leases.Find(fields.Lease) is null)
            throw new FormatException(
                $"key {new Key(key.ToArray())} refers to lease {fields.Lease}, which does not exist");
        var slot = _keys.Append(key, value, fields);
        _leases.Bind(slot, fields.Lease);
        Digest += digest;
    }

    /// <summary>R10: all keys are back, and are found from now on.</summary>
    public void Restored() => _keys.Index();

    /// <summary>R10: puts a row of history back, when all keys are.</summary>
    /// <exception cref="FormatException">It is malformed, or does not follow the one before.</exception>
    public void Restore(HistoryRow row) => History.Add(row, _keys, LastChangeOfGone);

    private ref long LastChangeOfGone(Key key)
    {
        var gone = _gone.Find(key);
        return ref _gone.Change(gone >= 0 ? gone : _gone.Add(key, default, default));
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
        // As before there were leases.
        if (fields.Lease == 0) numbers = numbers[..32];
        var hash = XxHash3.HashToUInt64(key, (long)XxHash3.HashToUInt64(numbers));
        return XxHash3.HashToUInt64(value, (long)hash);
    }
}
