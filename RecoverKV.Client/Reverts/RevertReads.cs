using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Reverts;

/// <summary>The streams that a revert compares. All are in ascending key order.</summary>
internal static class RevertReads
{
    public static IAsyncEnumerable<KeyValue> RecordsAsync(
        this RecoverKvClient client, KeyRange range, long revision, CancellationToken cancellation) =>
        client.RecordsAsync(new ScanOptions { Range = range, Revision = revision }, cancellation);

    public static IAsyncEnumerable<KeyValue> RecordsAsync(
        this RecoverKvClient client, ScanOptions options, CancellationToken cancellation) =>
        client.ScanAsync(options, cancellation).Select(
            static item => new KeyValue(
                item.Key, item.Value, item.Numbers.CreateRevision, item.Numbers.ModRevision, item.Numbers.Version,
                item.Numbers.Lease, item.Version.Uid));

    /// <summary>The keys that were written after one revision and up to another, even if absent at both.</summary>
    public static IAsyncEnumerable<KeyChange> ChangesAsync(
        this RecoverKvClient client, KeyRange range, long from, long to, CancellationToken cancellation) => from == to
        ? AsyncEnumerable.Empty<KeyChange>()
        : client.History.ChangePagesAsync(range, from, to, keysOnly: false, cancellation).SelectMany(page => page);

    /// <summary>Like <see cref="ChangesAsync"/>, as far as the key history still shows them.</summary>
    public static async IAsyncEnumerable<KeyChange> KeptChangesAsync(
        this RecoverKvClient client, KeyRange range, long from, long to,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (from < to && !range.IsEmpty)
        {
            var changes = client.ChangesAsync(range, from, to, cancellation).GetAsyncEnumerator(cancellation);
            await using var _ = changes.ConfigureAwait(false);
            while (true)
            {
                try
                {
                    if (!await changes.MoveNextAsync().ConfigureAwait(false)) yield break;
                }
                catch (CompactedException e) when (e.FirstRevision > from)
                {
                    from = e.FirstRevision;
                    break;
                }

                range = range.After(changes.Current.Key, reverse: false);
                yield return changes.Current;
            }
        }
    }

    /// <summary>Pairs each item with the item of the same key in another stream, or with null.</summary>
    /// <param name="items">The items.</param>
    /// <param name="keyOf">The key of an item.</param>
    /// <param name="others">The other stream.</param>
    /// <param name="keyOfOther">The key of one of its items.</param>
    /// <param name="unpaired">Creates an item for a key that only the other stream has; null drops such keys.</param>
    public static async IAsyncEnumerable<(T Item, TOther? Other)> PairAsync<T, TOther>(
        this IAsyncEnumerable<T> items, Func<T, Key> keyOf, IAsyncEnumerable<TOther> others,
        Func<TOther, Key> keyOfOther, Func<Key, T>? unpaired = null) where TOther : class
    {
        var left = items.GetAsyncEnumerator();
        await using var leftScope = left.ConfigureAwait(false);
        var right = others.GetAsyncEnumerator();
        await using var rightScope = right.ConfigureAwait(false);
        var hasLeft = await left.MoveNextAsync().ConfigureAwait(false);
        var hasRight = await right.MoveNextAsync().ConfigureAwait(false);
        while (hasLeft || (hasRight && unpaired is not null))
        {
            var order = !hasLeft ? 1 : !hasRight ? -1 : keyOf(left.Current).CompareTo(keyOfOther(right.Current));
            if (order <= 0) yield return (left.Current, order == 0 ? right.Current : null);
            else if (unpaired is not null) yield return (unpaired(keyOfOther(right.Current)), right.Current);
            if (order <= 0) hasLeft = await left.MoveNextAsync().ConfigureAwait(false);
            if (order >= 0) hasRight = await right.MoveNextAsync().ConfigureAwait(false);
        }
    }
}
