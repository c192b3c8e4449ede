using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.State;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R13: what replicas have applied they have the history of, down to the first revision that can be read, and
/// the leases, whichever checkpoints or states of others they began with.</summary>
internal sealed class HistoriesAreEqual(SimulatedCluster cluster) : Property(cluster)
{
    /// <summary>For each node the process, the uid, and up to which change it was compared.</summary>
    private readonly Dictionary<SimulatedNode, (int Life, Uid Applied, int Changes)> _compared = [];

    protected override string Name => "Replicas have the same history";

    public override void AfterStep(SimulatedNode node, ReplicaCore core)
    {
        var last = _compared.GetValueOrDefault(node);
        if (last.Life == node.Life && last.Applied == core.Applied) return;
        var point = Cluster.Committed.PointAt(core.Applied.Value);
        var changes = Cluster.Committed.State.Changes;
        var history = core.State.History;
        _compared[node] = (node.Life, core.Applied, point.Changes);
        Hold(core.State.Revision == point.Revision && core.State.Compacted == point.Compacted,
            $"{node.Id} has revisions {core.State.Compacted} to {core.State.Revision} at uid {core.Applied}, the log "
            + $"{point.Compacted} to {point.Revision}");
        Hold(core.State.Leases.Clock.Reading == point.LeaseClock,
            $"the lease clock of {node.Id} reads {core.State.Leases.Clock.Reading}, the log's {point.LeaseClock}");
        // Numbers of changes are a replica's own.
        var offset = point.Changes - 1 - core.State.LastAppliedChange;
        var first = (int)(history.First + offset);
        Hold(first >= 0 && (first == 0 || changes[first - 1].Revision < point.Compacted)
                && (first == point.Changes || changes[first].Revision >= point.Compacted),
            $"{node.Id} has changes from {first} on of {point.Changes}, revision {point.Compacted} is the first");
        var isNew = last.Life != node.Life;
        for (var i = isNew ? first : Math.Max(first, last.Changes); i < point.Changes; i++)
        {
            var (change, expected) = (history[i - offset], changes[i]);
            Hold(change.Revision == expected.Revision && change.Key == expected.Key
                    && Values.Same(change.Before?.ToKeyValue(), expected.Before),
                $"{node.Id} has {change.Key}@{change.Revision} as change {i}, "
                + $"the log {expected.Key}@{expected.Revision}");
            var stamp = core.State.StampOf(change.Revision);
            var request = Cluster.Committed.At(Cluster.Committed.UidOf(change.Revision)).Request;
            Hold(stamp.Time == request.Time && (stamp.Time > 0 || Cluster.Scenario.HasOlderNodes)
                    && (stamp.User ?? "") == (request.Principal?.Name ?? "") && stamp.Author != StampAuthor.Unknown
                    && stamp.Cause == StampCause.Expiry == request.Command is EndLeases,
                $"{node.Id} has {stamp} for revision {change.Revision}, the log {request.Time}, {request.Principal}");
        }

        if (isNew) CompareLeases(node, core.State, point);
    }

    public override void AtEnd()
    {
        foreach (var node in Cluster.Nodes)
            CompareLeases(node, node.Core!.State, Cluster.Committed.PointAt(node.Core.Applied.Value));
    }

    private void CompareLeases(SimulatedNode node, KeyValueState state, CommittedLog.Point point)
    {
        Hold(state.Leases.Count == point.Leases.Count,
            $"{node.Id} has {state.Leases.Count} leases of {point.Leases.Count}");
        foreach (var lease in point.Leases.Values)
        {
            var own = state.Leases.Find(lease.Id)?.Record;
            var keys = Cluster.Committed.State.KeysIn(point.Revision).Values
                .Where(k => k.Lease == lease.Id).Select(k => k.Key);
            Hold(own == new LeaseRecord(lease.Id, lease.Granted, lease.TimeToLive, lease.CountedFrom)
                    && state.StateOf(lease.Id, 0, long.MaxValue).Keys.SequenceEqual(keys),
                $"{node.Id} has {own} with other keys than {string.Join(' ', keys)}, or where {lease} is");
        }
    }
}
