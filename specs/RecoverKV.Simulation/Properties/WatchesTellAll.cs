using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;
using RecoverKV.Simulation.ReferenceModel;

namespace RecoverKV.Simulation.Properties;

/// <summary>
/// R14: what a client is told of a watch, over all of its connections, is each change of its range from where it began:
/// in order, once, none left out, with what was before; and what it is told to have is never more than it has. (As
/// etcd's robustness tests have it: ordered, unique, atomic, reliable, resumable, bookmarkable.) Who begins with what
/// comes misses nothing that is written from then on, and nothing is told to who does not watch.
/// </summary>
internal sealed class WatchesTellAll(SimulatedCluster cluster) : Property(cluster)
{
    /// <summary>For each watch the place of the next change that it may be told of.</summary>
    private readonly Dictionary<ClientWatch, int> _next = [];

    protected override string Name => "Watches tell of every change";

    private List<ReferenceChange> Changes => Cluster.Committed.State.Changes;

    public override void OnWatchAnswer(SimulatedNode node, WatchCaller connection, WatchAnswer answer)
    {
        Hold(!connection.IsGone, $"{node.Id} tells of watch {answer.Id} to who is gone");
        Hold(!connection.Cancelled.Contains(answer.Id), $"{node.Id} tells of watch {answer.Id}, which was ended");
    }

    public override void OnWatchTold(ClientWatch watch, WatchAnswer answer)
    {
        Hold(answer.Status != WatchStatus.Invalid, $"{Words.Of(watch.Request)} is found invalid: {answer.Text}");
        var state = Cluster.Committed.State;
        if (answer.Status == WatchStatus.Compacted)
            Hold(watch.Next > 0 && watch.Next < answer.Revision && answer.Revision <= state.Compacted,
                $"{Words.Of(watch.Request)} has ended at revision {watch.Next} as {answer.Revision} was the first");
        if (answer.Status != WatchStatus.Done) return;
        if (!watch.HasBegun) _next[watch] = Begin(watch, answer);
        foreach (var change in answer.Changes)
        {
            var expected = Next(watch);
            Hold(expected is not null && IsOf(change, expected, watch.Request.Previous),
                $"{Words.Of(watch.Request)} is told of {Show(change)} where {Show(expected)} is the next");
            _next[watch]++;
        }

        Hold(Next(watch) is not { } left || left.Revision > answer.Revision,
            $"{Words.Of(watch.Request)} is told to have all up to {answer.Revision}, and lacks {Show(Next(watch))}");
        Hold(answer.Revision <= state.Revision || answer.Revision == watch.Next - 1,
            $"{Words.Of(watch.Request)} is told of revision {answer.Revision}, which is not there yet");
    }

    private int Begin(ClientWatch watch, WatchAnswer answer)
    {
        var known = Cluster.Committed.PointAt(watch.Floor).Revision;
        Hold(watch.Next > 0 ? answer.Revision == watch.Next - 1 : answer.Revision >= known,
            $"{Words.Of(watch.Request)} begins behind revision {answer.Revision}, {known} was known");
        var from = Changes.FindIndex(c => c.Revision > answer.Revision);
        return from < 0 ? Changes.Count : from;
    }

    /// <summary>The next change that the watch is to be told of, which may still come.</summary>
    private ReferenceChange? Next(ClientWatch watch)
    {
        for (; _next[watch] < Changes.Count; _next[watch]++)
        {
            var change = Changes[_next[watch]];
            var isWanted = change.After is null ? !watch.Request.WithoutDeletes : !watch.Request.WithoutPuts;
            // It may begin with a revision that was still to come.
            if (isWanted && change.Revision >= watch.Request.From && watch.Request.Range.Contains(change.Key))
                return change;
        }

        return null;
    }

    private static bool IsOf(WatchChange told, ReferenceChange change, bool withPrevious)
    {
        var after = change.After ?? new KeyValue(change.Key, default, 0, change.Revision, 0, 0, 0);
        return Values.Same(told.Item, after) && Values.Same(told.Previous, withPrevious ? change.Before : null);
    }

    private static string Show(in WatchChange change) =>
        $"{change.Item.Key}@{change.Item.ModRevision} version {change.Item.Version}";

    private static string Show(ReferenceChange? change) =>
        change is null ? "nothing" : $"{change.Key}@{change.Revision} version {change.After?.Version ?? 0}";
}
