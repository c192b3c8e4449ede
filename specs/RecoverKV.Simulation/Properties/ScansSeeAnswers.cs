using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;
using RecoverKV.Simulation.ReferenceModel;

namespace RecoverKV.Simulation.Properties;

/// <summary>Each page of a scan is what its range had at one point of the order, not before what was answered when the
/// page was asked for, or in the revision asked for: no key left out, none between, in the order of the keys. And a
/// scan that comes to its end shows every key that was there all the time exactly once.</summary>
internal sealed class ScansSeeAnswers(SimulatedCluster cluster, AnsweredUids answered) : Property(cluster)
{
    private static readonly RangeQuery Everything = new();

    private sealed class Progress
    {
        public long Floor;

        /// <summary>The last key of the pages so far.</summary>
        public Key? Last;

        /// <summary>The id of the last page.</summary>
        public long? Page;
        public readonly Dictionary<Key, int> Counts = [];
    }

    private readonly Dictionary<ClientOperation, Progress> _scans = [];

    protected override string Name => "Scans see what was answered before";

    public override void OnScanAnswer(SimulatedNode node, Attempt attempt, ScanReply reply)
    {
        var scan = attempt.Operation.Scan!;
        if (reply.Id != scan.Id) return; // a late copy of an earlier page
        Hold(reply.Status is not (ReadStatus.Invalid or ReadStatus.CursorLost),
            $"{node.Id} finds a good scan {reply.Status}");
        var query = scan.Query ?? Everything;
        if (reply.Status is ReadStatus.Compacted or ReadStatus.RevisionUnknown)
            CheckRefusal(node, attempt, reply, query);
        if (reply.Status != ReadStatus.Done) return;
        if (!_scans.TryGetValue(attempt.Operation, out var progress)) _scans[attempt.Operation] = progress = new();
        if (progress.Page == reply.Id) return; // the client has it already
        Hold(reply.Uid >= attempt.Floor && reply.Uid <= Cluster.Committed.Top,
            $"{node.Id} shows uid {reply.Uid} after {attempt.Floor}");
        var point = Cluster.Committed.PointAt(reply.Uid);
        var revision = query.Revision > 0 ? query.Revision : point.Revision;
        Hold(reply.Revision == revision && revision >= point.Compacted,
            $"{node.Id} shows revision {reply.Revision} of {revision}, and {point.Compacted} is the first");
        var all = KeysIn(revision, scan, progress.Last);
        if (query.CountOnly)
        {
            Hold(reply.Items.Count == 0 && reply.Count == all.Count && reply.Next.IsEmpty,
                $"{node.Id} counts {reply.Count} keys where {all.Count} are in revision {revision}");
        }
        else
        {
            Hold(reply.Items.Count <= all.Count
                    && reply.Items.Zip(all, (i, k) => IsOf(i, k, query.KeysOnly)).All(same => same),
                $"{node.Id} shows {Show(reply.Items.Select(i => i.Key))} of {Show(all.Select(k => k.Key))} in revision "
                + $"{revision}, or other versions");
            Hold(reply.Items.Count <= scan.MaxItems
                    && (reply.Items.Count == all.Count || (!reply.Next.IsEmpty && reply.Items.Count > 0)),
                $"{node.Id} ends after {reply.Items.Count} of {all.Count} keys, {scan.MaxItems} asked for");
        }

        answered.Raise(reply.Uid);
    }

    private void CheckRefusal(SimulatedNode node, Attempt attempt, ScanReply reply, RangeQuery query)
    {
        var isTrue = reply.Status == ReadStatus.Compacted
            ? query.Revision < reply.Revision && reply.Revision <= Cluster.Committed.State.Compacted
            : query.Revision > reply.Revision && query.Revision > Cluster.Committed.PointAt(attempt.Floor).Revision;
        Hold(isTrue, $"{node.Id} finds revision {query.Revision} {reply.Status}, and {reply.Revision} not");
    }

    public override void OnScanPage(Attempt attempt, ScanReply reply)
    {
        var progress = _scans[attempt.Operation];
        // The client may take the response to an earlier attempt than the one that was answered first.
        if (progress.Page is null) progress.Floor = attempt.Floor;
        progress.Page = reply.Id;
        foreach (var item in reply.Items)
        {
            progress.Last = item.Key;
            progress.Counts[item.Key] = progress.Counts.GetValueOrDefault(item.Key) + 1;
        }

        if (!reply.Next.IsEmpty || attempt.Operation.Scan!.Query is not null) return;
        foreach (var key in Cluster.Committed.KeysAt(progress.Floor).Keys)
        {
            if (!attempt.Operation.Scan!.Range.Contains(key) || WasDeleted(key, progress.Floor)) continue;
            Hold(progress.Counts.GetValueOrDefault(key) == 1,
                $"{attempt.Node.Id} shows key {key} {progress.Counts.GetValueOrDefault(key)} times");
        }
    }

    /// <summary>What a scan has still to show of a revision, in its order.</summary>
    private List<KeyValue> KeysIn(long revision, ScanRequest scan, Key? last)
    {
        var keys = Cluster.Committed.State.KeysIn(revision).Values.Where(k => scan.Range.Contains(k.Key)
            && ReferenceTransaction.IsWithin(scan.Query ?? Everything, k)
            && (last is not { } behind || (scan.Reverse ? k.Key < behind : k.Key > behind)));
        return scan.Reverse ? [.. keys.Reverse()] : [.. keys];
    }

    private static bool IsOf(ScanItem shown, KeyValue item, bool keysOnly) =>
        shown.Key == item.Key && shown.Version.Uid == item.Uid
        && shown.Version.Value.Span.SequenceEqual(keysOnly ? default : item.Value.Span)
        && shown.Numbers == new KeyNumbers(item.CreateRevision, item.ModRevision, item.Version, item.Lease);

    private static string Show(IEnumerable<Key> keys) => string.Join(' ', keys);

    private bool WasDeleted(Key key, long floor)
    {
        var changes = Cluster.Committed.State.Changes;
        for (var i = Cluster.Committed.PointAt(floor).Changes; i < changes.Count; i++)
            if (changes[i].After is null && changes[i].Key == key) return true;
        return false;
    }
}
