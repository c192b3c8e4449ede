using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Actors.State;

// How the state answers reads and scans, and what it tells of itself (R11).
public sealed partial class KeyValueState
{
    private const int MaxItemsOfPage = 4096;

    // Of a page, also where few of them are to be shown: some milliseconds.
    private const int MaxKeysLookedAt = 4 * MaxItemsOfPage;

    // Some tenth of a millisecond. What is longer than that are single values.
    private const int SliceKeys = 1024;
    private const int MaxSliceKeys = 4 * SliceKeys;
    private const long SliceBytes = 256 * 1024;
    private const long MaxSliceBytes = 4 * SliceBytes;
    private const int SliceBound = 256;

    // Of a lease, for its state: some ten milliseconds.
    private const int MaxSortedKeys = 32 * 1024;

    /// <summary>How many requests are prepared at once: what they need is still in the processor's cache when it is
    /// their turn.</summary>
    internal const int Foreseen = 64;

    /// <summary>Prepares the answers to the next <see cref="Foreseen"/> reads: together that takes far less time than
    /// one by one. Changes nothing.</summary>
    internal void Foresee(ReadOnlySpan<Read> reads)
    {
        Span<int> hashes = stackalloc int[Math.Min(Foreseen, reads.Length)];
        // Of most it is the only one.
        for (var i = 0; i < hashes.Length; i++)
            if (reads[i].Keys is { Length: > 0 } keys) hashes[i] = keys[0].GetHashCode();
        _keys.Keys.Foresee(hashes);
    }

    /// <summary>The same for writes that are about to be applied.</summary>
    /// <param name="count">At most <see cref="Foreseen"/>.</param>
    /// <param name="request">Gives each, from 0 on.</param>
    internal void Foresee(int count, Func<int, WriteRequest> request)
    {
        Span<int> hashes = stackalloc int[count];
        for (var i = 0; i < hashes.Length; i++)
            if (request(i).Operations is { Length: > 0 } operations) hashes[i] = operations[0].Key.GetHashCode();
        _keys.Keys.Foresee(hashes, _keys.History);
    }

    /// <summary>Answers a read of what is applied.</summary>
    /// <param name="read">The read.</param>
    /// <param name="age">Of the answer, in milliseconds; 0 if it is linearizable.</param>
    public ReadAnswer Answer(Read read, long age)
    {
        var versions = new Version?[read.Keys.Length];
        for (var i = 0; i < versions.Length; i++) versions[i] = Find(read.Keys[i]);
        return new ReadAnswer(read.Id, ReadStatus.Done, versions, age);
    }

    /// <summary>Answers with a page of a scan: what is applied, or was in the revision asked for, in the order of
    /// keys.</summary>
    /// <param name="request">The range, the direction, where it goes on, and the most items.</param>
    /// <param name="maxBytes">About the most bytes, unless a single item has more.</param>
    public ScanReply Answer(ScanRequest request, long maxBytes)
    {
        if (ScanCursor.Rest(request) is not { } rest)
            return new ScanReply(request.Id, ReadStatus.CursorLost, [], default);
        var query = request.Query;
        var (revision, point) = (Revision, AppliedPoint);
        if (query is { Revision: > 0 })
        {
            if (query.Revision > Revision)
                return new ScanReply(request.Id, ReadStatus.RevisionUnknown, [], default, Revision: Revision);
            if (query.Revision < Compacted)
                return new ScanReply(request.Id, ReadStatus.Compacted, [], default, Revision: Compacted);
            revision = query.Revision;
            if (request.Cursor.IsEmpty || !HasBug(InjectedBugs.PagesMoveOn))
                point = _keys.History.LastOf(revision) + query.Changes;
        }

        var maxItems = Math.Clamp(request.MaxItems, 1, MaxItemsOfPage);
        var items = new List<ScanItem>();
        var (bytes, looked, count) = (0L, 0, 0L);
        ReadOnlyMemory<byte> last = default;
        foreach (var (key, found) in Within(rest, request.Reverse, point))
        {
            if (looked++ == MaxKeysLookedAt) return Page(ScanCursor.Behind(new Key(last)));
            last = key;
            if (found is not { } record || query?.Admits(record.Fields.Created, record.Fields.Modified) == false)
                continue;
            count++;
            if (query is { CountOnly: true }) continue;
            var value = query is { KeysOnly: true } ? default : record.Value;
            // With the numbers and lengths around them.
            bytes += key.Length + value.Length + 64;
            if (items.Count == maxItems || (items.Count > 0 && bytes > maxBytes))
                return Page(ScanCursor.Behind(items[^1].Key));
            items.Add(Item(record, value));
        }

        return Page(default);

        ScanReply Page(ReadOnlyMemory<byte> next) => new(
            request.Id, ReadStatus.Done, items, next, Uid: Applied.Value, Revision: revision,
            Count: query is { CountOnly: true } ? count : 0);
    }

    /// <summary>A run of a transaction on the keys as they were at a revision, which changes nothing.</summary>
    internal TransactionRun RunOnHistory(long revision) =>
        new(_keys, _leases, Uid.Zero, revision + 1, _keys.History.LastOf(revision), isRetry: true, room: 0);

    // The hash table finds one key several times faster than the order of keys does.
    private IEnumerable<(ReadOnlyMemory<byte> Key, KeyRecord? Record)> Within(
        KeyRange range, bool reverse, long point) =>
        range.Single is { } key ? [(key.Bytes, _keys.Find(key, point))] : _keys.Within(range, reverse, point);

    private static ScanItem Item(in KeyRecord record, ReadOnlyMemory<byte> value)
    {
        var fields = record.Fields;
        return new ScanItem(
            new Key(record.Key), new Version(value, fields.Uid),
            fields.Numbers);
    }

    /// <summary>R13: how a lease is.</summary>
    /// <param name="id">Its id.</param>
    /// <param name="left">How long it still has, in milliseconds.</param>
    /// <param name="maxBytes">About the most bytes of its keys; 0: without them.</param>
    internal LeaseState StateOf(long id, long left, long maxBytes)
    {
        if (_leases.Find(id) is not { } lease) return new LeaseState(id, 0, 0, []);
        var keys = new List<Key>();
        var more = false;
        if (maxBytes > 0 && lease.Slots is { } slots)
        {
            var all = slots.Select(s => new Key(_keys.Keys.Key(s)));
            foreach (var key in slots.Count <= MaxSortedKeys ? all.Order() : all)
            {
                maxBytes -= key.Length + 8;
                more = maxBytes < 0;
                if (more) break;
                keys.Add(key);
            }
        }

        return new LeaseState(id, lease.Record.TimeToLive, left, keys, more);
    }

    /// <summary>R11: what comes behind a slice in the order of keys; the first one behind the last.</summary>
    public StateSlice SliceBehind(StateSlice? before)
    {
        var keys = _keys.Keys;
        var (from, count, bytes) = (before?.To ?? default, 0, 0L);
        foreach (var slot in keys.From(from))
        {
            var key = keys.Key(slot);
            if (count++ >= SliceKeys || bytes >= SliceBytes)
            {
                // It travels with every heartbeat: of a long key the begin must do, if that is a step ahead.
                var to = key[..Math.Min(key.Length, SliceBound)];
                if (to.Span.SequenceCompareTo(from.Span) > 0) return new StateSlice(from, to.ToArray());
                if (count == MaxSliceKeys) break;
            }

            bytes += key.Length + keys.Value(slot).Length;
        }

        return new StateSlice(from, default);
    }

    /// <summary>R11: the digest of a slice, as its keys are in memory now. Of one that is far larger than they should
    /// be only the begin counts: replicas with equal <see cref="Applied"/> still have equal ones.</summary>
    public ulong DigestOf(StateSlice slice)
    {
        var keys = _keys.Keys;
        var (digest, count, bytes) = (0UL, 0, 0L);
        foreach (var slot in keys.From(slice.From))
        {
            var record = keys.Record(slot);
            if (!slice.To.IsEmpty && record.Key.Span.SequenceCompareTo(slice.To.Span) >= 0) break;
            if (count++ == MaxSliceKeys || bytes >= MaxSliceBytes) break;
            bytes += record.Key.Length + record.Value.Length;
            digest += KeySpace.DigestOf(record);
        }

        return digest;
    }
}
