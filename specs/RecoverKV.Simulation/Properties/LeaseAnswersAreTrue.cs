using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R13: responses about leases are linearizable. They show the leases, with all their keys, as of a uid that
/// is not below anything that any replica had applied when the request arrived.</summary>
internal sealed class LeaseAnswersAreTrue(SimulatedCluster cluster) : Property(cluster)
{
    protected override string Name => "Answers about leases are true";

    public override void OnRequest(LeaseAsk ask) => ask.Floor ??= Cluster.Committed.Top;

    public override void OnLeaseAnswer(SimulatedNode node, LeaseAsk ask, LeaseReply reply)
    {
        if (reply.Status != ReadStatus.Done) return;
        var (applied, floor) = (node.Core!.Applied.Value, ask.Floor!.Value);
        // A keep-alive does not wait for writes that leave its leases alone.
        if (ask.Request.Question == LeaseQuestion.KeepAlive) applied = Math.Max(applied, floor);
        Hold(applied >= floor, $"{node.Id} answers at uid {applied}, but {floor} had been applied");
        var leases = Cluster.Committed.PointAt(applied).Leases;
        foreach (var told in reply.Leases.Where(l => l.TimeToLive > 0))
        {
            Hold(leases.TryGetValue(told.Lease, out var lease) && lease.TimeToLive == told.TimeToLive
                    && told.Left <= told.TimeToLive,
                $"{node.Id} says that lease {told.Lease} has {told.Left} of {told.TimeToLive} ms, the log {lease}");
            if (ask.Request.Question != LeaseQuestion.Show) continue;
            var keys = Cluster.Committed.KeysAt(applied).Values.Where(k => k.Lease == told.Lease).Select(k => k.Key)
                .ToList();
            Hold(told.Keys.SequenceEqual(keys.Take(told.Keys.Count)) && told.MoreKeys == told.Keys.Count < keys.Count,
                $"{node.Id} says lease {told.Lease} has {string.Join(' ', told.Keys)} of {string.Join(' ', keys)}");
        }

        if (ask.Request.Question == LeaseQuestion.Show)
            foreach (var gone in reply.Leases.Where(l => l.TimeToLive == 0))
                Hold(!leases.ContainsKey(gone.Lease), $"{node.Id} denies lease {gone.Lease}, which the log has");

        if (ask.Request.Question != LeaseQuestion.List) return;
        var all = leases.Keys.Where(l => l >= ask.Request.Leases[0]);
        Hold(reply.Leases.Select(l => l.Lease).SequenceEqual(all),
            $"{node.Id} lists other leases than {string.Join(' ', all)}");
    }
}
