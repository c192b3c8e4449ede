using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Coordination;

/// <summary>
/// The contenders for a lock or an election. Each has a key that consists of the name, a slash and the id of its lease,
/// and the one whose key was created first is the holder. The native client and etcd's services provide only the reads
/// and the watches. etcd's client libraries follow the same rule, so all three exclude each other.
/// </summary>
/// <param name="prefix">The name and the slash.</param>
/// <param name="remembered">The most contenders that an observer keeps. It reads again when all of them are
/// gone.</param>
internal abstract class LockQueue(Key prefix, int remembered)
{
    private readonly RangeQuery _oldest = new()
    {
        Range = KeyRange.Prefix(prefix),
        SortBy = SortTarget.CreateRevision,
        Limit = 1,
    };

    /// <summary>Waits until a contender is the holder. It watches only its predecessor, so a release wakes one
    /// waiter.</summary>
    /// <param name="token">The revision that created its key.</param>
    /// <param name="cancellation">Ends the first read, which shows whether it has to wait.</param>
    /// <param name="patience">Ends the wait.</param>
    /// <returns>A revision in which it is the holder; null if its key is gone.</returns>
    public async Task<long?> TurnAsync(long token, CancellationToken cancellation, CancellationToken patience)
    {
        var newest = _oldest with { Descending = true, KeysOnly = true, MaxCreateRevision = token, Limit = 2 };
        for (; ; cancellation = patience)
        {
            var (found, revision) = await ReadAsync(newest, cancellation).ConfigureAwait(false);
            if (found is not [var own, ..] || own.CreateRevision != token) return null;
            if (found is not [_, var predecessor]) return revision;
            var deletions = WatchAsync(KeyRange.Only(predecessor.Key), revision, withoutPuts: true, patience)
                .GetAsyncEnumerator(patience);
            await using (deletions.ConfigureAwait(false)) await NextAsync(deletions).ConfigureAwait(false);
        }
    }

    /// <summary>The holder, or null, and the revision that was read.</summary>
    public async Task<(KeyValue? Holder, long Revision)> HolderAsync(CancellationToken cancellation)
    {
        var (found, revision) = await ReadAsync(_oldest, cancellation).ConfigureAwait(false);
        return (found is [var holder] ? holder : null, revision);
    }

    /// <summary>The holder, and then each new holder or new value.</summary>
    public async IAsyncEnumerable<(KeyValue Holder, long Revision)> ObserveAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (long reported = 0, at = 0; ;)
        {
            var query = _oldest with { Limit = remembered, Revision = at };
            var (found, revision) = await ReadAsync(query, cancellation).ConfigureAwait(false);
            var (known, knowsAll) = (found.ToDictionary(each => each.Key), found.Count < remembered);
            var changes = WatchAsync(query.Range, revision, withoutPuts: false, cancellation)
                .GetAsyncEnumerator(cancellation);
            await using var _ = changes.ConfigureAwait(false);
            for (var isWhole = true; ;)
            {
                if (isWhole)
                {
                    var holder = known.Values.MinBy(each => each.CreateRevision);
                    at = holder is null && !knowsAll ? revision : 0;
                    if (at > 0) break;
                    if (holder is not null && holder.ModRevision != reported) yield return (holder, revision);
                    reported = holder?.ModRevision ?? 0;
                }

                if (!await NextAsync(changes).ConfigureAwait(false)) break;
                var item = changes.Current.Item;
                (revision, isWhole) = (item.ModRevision, changes.Current.IsLast);
                if (item.Version == 0) known.Remove(item.Key);
                else if (IsContender(item) && (knowsAll || known.ContainsKey(item.Key))) known[item.Key] = item;
                knowsAll &= known.Count < remembered;
            }
        }
    }

    /// <summary>Whether a key with the prefix counts.</summary>
    protected virtual bool IsContender(KeyValue item) => true;

    /// <summary>A linearizable read of the contenders that match a query.</summary>
    protected abstract Task<(IReadOnlyList<KeyValue> Found, long Revision)> ReadAsync(
        RangeQuery query, CancellationToken cancellation);

    /// <summary>The changes of a range after a revision. They end, or fail with <see cref="CompactedException"/>, if
    /// only a new read can tell what is there.</summary>
    protected abstract IAsyncEnumerable<WatchEvent> WatchAsync(
        KeyRange range, long revision, bool withoutPuts, CancellationToken cancellation);

    private static async Task<bool> NextAsync(IAsyncEnumerator<WatchEvent> changes)
    {
        try
        {
            return await changes.MoveNextAsync().ConfigureAwait(false);
        }
        catch (CompactedException)
        {
            return false;
        }
    }
}
