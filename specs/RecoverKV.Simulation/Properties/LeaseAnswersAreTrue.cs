using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R13: who answers for leases knows of all that was answered before, and tells of them as they are: those
/// that it says to be there are, with all of their keys.</summary>
internal sealed class LeaseAnswersAreTrue(SimulatedCluster cluster) : Property(cluster)
{
    protected override string Name => "Answers about leases are true";

    public override void OnLeaseAnswer(SimulatedNode node, LeaseAsk ask, LeaseReply reply)
    {
        if (reply.Status != ReadStatus.Done) return;
        // A keep-alive does not wait until a large deletion is applied; it must still agree with all that is committed.
        var applied = (ask.Request.Question == LeaseQuestion.KeepAlive ? node.Core!.Committed : node.Core!.Applied)
            .Value;
        Hold(applied >= ask.Floor, $"{node.Id} answers at uid {applied}, {ask.Floor} had been answered");
        var state = Cluster.Committed.State;
        Hold(applied >= Cluster.Committed.Top, $"{node.Id} answers at uid {applied} of {Cluster.Committed.Top}");
        foreach (var told in reply.Leases.Where(l => l.TimeToLive > 0))
        {
            Hold(state.Leases.TryGetValue(told.Lease, out var lease) && lease.TimeToLive == told.TimeToLive
                    && told.Left <= told.TimeToLive,
                $"{node.Id} says that lease {told.Lease} has {told.Left} of {told.TimeToLive} ms, the log {lease}");
            if (ask.Request.Question != LeaseQuestion.Show) continue;
            var keys = state.Keys.Values.Where(k => k.Lease == told.Lease).Select(k => k.Key).ToList();
            Hold(told.Keys.SequenceEqual(keys.Take(told.Keys.Count)) && told.MoreKeys == told.Keys.Count < keys.Count,
                $"{node.Id} says lease {told.Lease} has {string.Join(' ', told.Keys)} of {string.Join(' ', keys)}");
        }

        if (ask.Request.Question != LeaseQuestion.List) return;
        var all = state.Leases.Keys.Where(l => l >= ask.Request.Leases[0]);
        Hold(reply.Leases.Select(l => l.Lease).SequenceEqual(all),
            $"{node.Id} lists other leases than {string.Join(' ', all)}");
    }
}
