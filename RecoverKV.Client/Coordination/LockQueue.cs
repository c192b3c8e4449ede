using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Coordination;

/// <summary>
/// The contenders for a lock or an election. Each has a key that consists of the name, a slash and the id of its lease,
/// and the one whose key was created first is the holder. The native client and etcd's services provide only the reads
/// and the watches. etcd's client libraries follow the same rule, so all three exclude each other.
/// </summary>
/// <param name="prefix">The name and the slash.</param>
internal abstract class LockQueue(Key prefix)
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
            await ChangeAfterAsync(KeyRange.Only(predecessor.Key), revision, withoutPuts: true, patience)
                .ConfigureAwait(false);
        }
    }

    /// <summary>The holder, or null, and the revision that was read: <paramref name="at"/>, unless that is 0.</summary>
    public async Task<(KeyValue? Holder, long Revision)> HolderAsync(long at, CancellationToken cancellation)
    {
        var (found, revision) = await ReadAsync(_oldest with { Revision = at }, cancellation).ConfigureAwait(false);
        return (found is [var holder] ? holder : null, revision);
    }

    /// <summary>The holder, and then each new holder or new value.</summary>
    public async IAsyncEnumerable<(KeyValue Holder, long Revision)> ObserveAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (long reported = 0, at = 0; ;)
        {
            var (holder, revision) = await HolderAsync(at, cancellation).ConfigureAwait(false);
            if (holder is not null && holder.ModRevision != reported) yield return (holder, revision);
            reported = holder?.ModRevision ?? 0;
            var deciding = holder is null ? _oldest.Range : KeyRange.Only(holder.Key);
            at = await ChangeAfterAsync(deciding, revision, withoutPuts: false, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>A linearizable read of the contenders that match a query.</summary>
    protected abstract Task<(IReadOnlyList<KeyValue> Found, long Revision)> ReadAsync(
        RangeQuery query, CancellationToken cancellation);

    /// <summary>Waits for the next change in a range, and returns its revision; 0 if the key history no longer reaches
    /// back that far.</summary>
    protected abstract Task<long> ChangeAfterAsync(
        KeyRange range, long revision, bool withoutPuts, CancellationToken cancellation);
}
