using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Specs.Client;

/// <summary>The watches of a <see cref="FakeCluster"/>: what changed is found by comparing one revision with the one
/// before. Under the lock of the cluster.</summary>
internal sealed class FakeWatches(KeyValueState state)
{
    private readonly List<Watch> _open = [];

    internal void Begin(object connection, WatchRequest request, Action<IClientMessage> reply)
    {
        var next = request.From == 0 ? state.Revision + 1 : request.From;
        if (next - 1 < state.Compacted)
        {
            Tell(reply, new WatchAnswer(request.Id, WatchStatus.Compacted, [], state.Compacted + 1));
            return;
        }

        Tell(reply, new WatchAnswer(request.Id, WatchStatus.Done, [], next - 1));
        _open.Add(new Watch(connection, request, reply) { Next = next });
        TellAll();
    }

    internal void Cancel(object connection, long id) =>
        _open.RemoveAll(w => w.Connection == connection && w.Request.Id == id);

    internal void End(object connection) => _open.RemoveAll(w => w.Connection == connection);

    /// <summary>Tells what has changed since.</summary>
    internal void TellAll()
    {
        foreach (var watch in _open)
        {
            for (; watch.Next <= state.Revision; watch.Next++)
            {
                var changes = ChangesOf(watch.Next).Where(c => IsWanted(watch.Request, c))
                    .Select(c => watch.Request.Previous ? c : new WatchChange(c.Item)).ToList();
                if (changes.Count > 0)
                    Tell(watch.Reply, new WatchAnswer(watch.Request.Id, WatchStatus.Done, changes, watch.Next));
            }
        }
    }

    private static void Tell(Action<IClientMessage> reply, WatchAnswer answer) => reply(new WatchReplies([answer]));

    private static bool IsWanted(WatchRequest request, WatchChange change) =>
        request.Range.Contains(change.Item.Key)
        && !(change.Item.Version == 0 ? request.WithoutDeletes : request.WithoutPuts);

    private IEnumerable<WatchChange> ChangesOf(long revision)
    {
        var (before, after) = (ItemsOf(revision - 1), ItemsOf(revision));
        foreach (var item in after.Values.Where(i => i.ModRevision == revision))
            yield return new WatchChange(item, before.GetValueOrDefault(item.Key));
        foreach (var gone in before.Values.Where(i => !after.ContainsKey(i.Key)))
            yield return new WatchChange(new KeyValue(gone.Key, default, 0, revision, 0, 0, 0), gone);
    }

    private Dictionary<Key, KeyValue> ItemsOf(long revision)
    {
        var query = new RangeQuery { Revision = revision };
        var page = state.Answer(
            new ScanRequest(0, ReadConsistency.Linearizable, default, int.MaxValue, Query: query), long.MaxValue);
        Assert.Equal((ReadStatus.Done, true), (page.Status, page.Next.IsEmpty));
        return page.Items.ToDictionary(
            i => i.Key, i => new KeyValue(
                i.Key, i.Version.Value, i.Numbers.CreateRevision, i.Numbers.ModRevision, i.Numbers.Version,
                i.Numbers.Lease, i.Version.Uid));
    }

    private sealed record Watch(object Connection, WatchRequest Request, Action<IClientMessage> Reply)
    {
        public long Next { get; set; }
    }
}
