using System.Runtime.CompilerServices;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Coordination;

/// <summary>Who leads an election, one after the other: the whole queue is followed.</summary>
internal static class Leaders
{
    internal static async IAsyncEnumerable<KeyValue[]> OfAsync(
        RecoverKvClient client, string name, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var range = KeyRange.Prefix(LockWaiter.Prefix(name));
        KeyValue? told = null;
        while (true)
        {
            var queue = await client.RangeAsync(new RangeQuery { Range = range }, cancellationToken: cancellation)
                .ConfigureAwait(false);
            var places = LockWaiter.Of(name, queue.Items).ToDictionary(i => i.Key);
            var changes = client.WatchAsync(
                range, new WatchOptions { FromRevision = queue.Revision + 1 }, cancellation)
                .GetAsyncEnumerator(cancellation);
            await using (changes.ConfigureAwait(false))
            {
                do
                {
                    var leader = places.Values.MinBy(p => p.CreateRevision);
                    if (leader is null || leader.ModRevision == told?.ModRevision) continue;
                    var isNews = !IsOnlyLease(told, leader);
                    told = leader;
                    if (isNews) yield return [leader];
                }
                while (await FollowAsync(name, changes, places).ConfigureAwait(false));
            }
        }
    }

    // A plain put takes the lease from the leader's key, and the leader gives it back.
    private static bool IsOnlyLease(KeyValue? before, KeyValue now) =>
        before?.CreateRevision == now.CreateRevision && before.Lease != now.Lease
        && before.Value.Span.SequenceEqual(now.Value.Span);

    /// <summary>Waits for the next revision that changes the queue; false if history has gone by.</summary>
    private static async Task<bool> FollowAsync(
        string name, IAsyncEnumerator<WatchEvent> changes, Dictionary<Key, KeyValue> places)
    {
        try
        {
            do
            {
                if (!await changes.MoveNextAsync().ConfigureAwait(false)) return false;
                var change = changes.Current;
                if (change.Kind == WatchEventKind.Delete) places.Remove(change.Item.Key);
                else if (LockWaiter.Of(name, [change.Item]).Any()) places[change.Item.Key] = change.Item;
            }
            while (!changes.Current.IsLast);

            return true;
        }
        catch (CompactedException)
        {
            return false;
        }
    }
}
