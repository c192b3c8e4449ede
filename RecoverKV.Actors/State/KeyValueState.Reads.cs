using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using Version = RecoverKV.Client.Contracts.Version;

namespace RecoverKV.Actors.State;

// Reads, scans, and the digests that replicas compare (R11).
internal sealed partial class KeyValueState
{
    private const int MaxItemsOfPage = 4096;

    // Limits the work for one page to a few milliseconds, even if few keys match.
    private const int MaxKeysLookedAt = 4 * MaxItemsOfPage;

    // These bound the time to hash a slice. Only a single large value can take longer.
    private const int SliceKeys = 1024;
    private const int MaxSliceKeys = 4 * SliceKeys;
    private const long SliceBytes = 256 * 1024;
    private const long MaxSliceBytes = 4 * SliceBytes;
    private const int SliceBound = 256;

    // A lease's keys are listed in sorted order up to this count, which takes tens of milliseconds.
    private const int MaxSortedKeys = 32 * 1024;

    /// <summary>
    /// The number of requests prefetched at once. It is small enough for their data to stay in the CPU cache until they
    /// run.
    /// </summary>
    internal const int PrefetchBatch = 64;

    /// <summary>
    /// Loads the keys of the next <see cref="PrefetchBatch"/> reads into the CPU cache, which is much faster than one
    /// cache miss after another. Changes nothing.
    /// </summary>
    internal void Prefetch(ReadOnlySpan<Read> reads)
    {
        Span<int> hashes = stackalloc int[Math.Min(PrefetchBatch, reads.Length)];
        // Most reads have only one key.
        for (var i = 0; i < hashes.Length; i++)
            if (reads[i].Keys is { Length: > 0 } keys) hashes[i] = keys[0].GetHashCode();
        _keys.Keys.Prefetch(hashes);
    }

    /// <summary>Prefetches the keys of writes that are about to be applied.</summary>
    /// <param name="count">At most <see cref="PrefetchBatch"/>.</param>
    /// <param name="request">Returns the request at a zero-based index.</param>
    internal void Prefetch(int count, Func<int, WriteRequest> request)
    {
        Span<int> hashes = stackalloc int[count];
        for (var i = 0; i < hashes.Length; i++)
            if (request(i).Operations is { Length: > 0 } operations) hashes[i] = operations[0].Key.GetHashCode();
        _keys.Keys.Prefetch(hashes, _keys.History);
    }

    /// <summary>Serves a read from the applied state.</summary>
    /// <param name="read">The read.</param>
    /// <param name="age">The age of the response in milliseconds; 0 if it is linearizable.</param>
    public ReadAnswer Answer(Read read, long age)
    {
        var versions = new Version?[read.Keys.Length];
        for (var i = 0; i < versions.Length; i++) versions[i] = Find(read.Keys[i]);
        return new ReadAnswer(read.Id, ReadStatus.Done, versions, age);
    }

    /// <summary>Returns one page of a scan in key order, from the applied state or the requested revision.</summary>
    /// <param name="request">The range, direction, cursor and item limit.</param>
    /// <param name="maxBytes">The approximate size limit of the page. A single item may exceed it.</param>
    public ScanReply Answer(ScanRequest request, long maxBytes)
    {
        if (request.History is { } history)
        {
            return new ScanReply(
                request.Id, ReadStatus.Done, [], default, Uid: Applied.Value, Revision: Revision,
                History: HistoryQueries.Answer(this, request.Range, history, maxBytes));
        }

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
            point = _keys.History.LastOf(revision) + query.Changes;
        }

        var maxItems = Math.Clamp(request.MaxItems, 1, MaxItemsOfPage);
        if (query is { CountOnly: true, HasFilters: false } && _keys.CountByIndex(rest, point) is { } all)
        {
            return new ScanReply(
                request.Id, ReadStatus.Done, [], default, Uid: Applied.Value, Revision: revision, Count: all);
        }

        var items = new List<ScanItem>(1);
        var (bytes, looked, count, last) = (0L, 0, 0L, 0);
        var hasFilters = query is { HasFilters: true };
        foreach (var slot in _keys.Slots(rest, request.Reverse, point))
        {
            if (looked++ == MaxKeysLookedAt) return Page(ScanCursor.After(new Key(_keys.KeyAt(last))));
            last = slot;
            if (!_keys.TryRead(slot, point, out var record)
                || hasFilters && !query!.Admits(record.Fields.Created, record.Fields.Modified))
                continue;
            count++;
            if (query is { CountOnly: true }) continue;
            var value = query is { KeysOnly: true } ? default : record.Value;
            // The constant allows for the encoded metadata and lengths.
            bytes += record.Key.Length + value.Length + 64;
            if (items.Count == maxItems || (items.Count > 0 && bytes > maxBytes))
                return Page(ScanCursor.After(items[^1].Key));
            // A page that has come this far is probably filled.
            if (items.Count == 128) items.EnsureCapacity(Math.Min(maxItems, 1024));
            items.Add(new ScanItem(new Key(record.Key), value, record.Fields.Uid, record.Fields.Numbers));
        }

        return Page(default);

        ScanReply Page(ReadOnlyMemory<byte> next) => new(
            request.Id, ReadStatus.Done, items, next, Uid: Applied.Value, Revision: revision,
            Count: query is { CountOnly: true } ? count : 0);
    }

    /// <summary>A run of a transaction on the keys as they were at a revision, which changes nothing.</summary>
    internal TransactionRun RunOnHistory(long revision) =>
        new(_keys, _leases, Uid.Zero, revision + 1, _keys.History.LastOf(revision), isRetry: true, maxBytes: 0);

    /// <summary>R13: describes a lease for a client.</summary>
    /// <param name="id">Its id.</param>
    /// <param name="left">Its remaining time in milliseconds.</param>
    /// <param name="maxBytes">The approximate size limit of its list of keys; 0 omits the keys.</param>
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

    /// <summary>R11: the next slice in key order. The first slice follows the last.</summary>
    public StateSlice SliceBehind(StateSlice? before)
    {
        var keys = _keys.Keys;
        var (from, count, bytes) = (before?.To ?? default, 0, 0L);
        foreach (var slot in keys.From(from))
        {
            var key = keys.Key(slot);
            if (count++ >= SliceKeys || bytes >= SliceBytes)
            {
                // Every heartbeat carries the bounds, so a long key is cut to a prefix if that still makes progress.
                var to = key[..Math.Min(key.Length, SliceBound)];
                if (to.Span.SequenceCompareTo(from.Span) > 0) return new StateSlice(from, to.ToArray());
                if (count == MaxSliceKeys) break;
            }

            bytes += key.Length + keys.Value(slot).Length;
        }

        return new StateSlice(from, default);
    }

    /// <summary>
    /// R11: computes the digest of a slice from the keys in memory. Only the start of an oversized slice is hashed;
    /// replicas with equal <see cref="Applied"/> still get equal digests.
    /// </summary>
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
