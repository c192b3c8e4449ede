using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;
using RecoverKV.Simulation.ReferenceModel;

namespace RecoverKV.Simulation.Properties;

/// <summary>
/// R13: no lease ends by itself before its time is over, counted by the clock of its client from when that sent the
/// last keep-alive that was answered, or the write that made it. The sequencer counts by a clock of its own, and all
/// run at rates within 10% of each other's: so nine tenths of the time are sure (<see cref="LeaseHolder.SurePart"/>).
/// </summary>
internal sealed class LeasesLast(SimulatedCluster cluster) : Property(cluster)
{
    /// <summary>By the uid of their grants: who was answered last, and when he had sent what was answered.</summary>
    private readonly Dictionary<long, (SimulatedClient Client, TimeSpan SentAt)> _kept = [];
    private readonly Dictionary<long, (ReferenceLease Lease, TimeSpan At)> _ended = [];
    private long _seen;

    protected override string Name => "Leases last";

    public override void AfterStep(SimulatedNode node, ReplicaCore core)
    {
        var committed = Cluster.Committed;
        for (; _seen < committed.Top; _seen++)
        {
            if (committed.At(_seen + 1).Request.Command is not EndLeases) continue;
            var after = committed.PointAt(_seen + 1).Leases;
            foreach (var lease in committed.PointAt(_seen).Leases.Values.Where(l => !after.ContainsValue(l)))
            {
                _ended[lease.Granted] = (lease, Cluster.Scheduler.Now);
                Check(lease, Cluster.Scheduler.Now);
            }
        }
    }

    public override void OnWriteAnswer(SimulatedNode node, Attempt attempt, WriteAnswer answer)
    {
        if (answer.Status != WriteStatus.Done || attempt.Request!.Command is not (GrantLease or Transaction)) return;
        Answered(answer.Uid, attempt.Operation.Client, attempt.Operation.Start);
    }

    public override void OnLeaseAnswer(SimulatedNode node, LeaseAsk ask, LeaseReply reply)
    {
        if (reply.Status != ReadStatus.Done || ask.Request.Question != LeaseQuestion.KeepAlive) return;
        var leases = Cluster.Committed.State.Leases;
        foreach (var told in reply.Leases)
        {
            if (!leases.TryGetValue(told.Lease, out var lease)) continue;
            if (told.TimeToLive > 0) Answered(lease.Granted, ask.Holder.Client, ask.SentAt);
            // It is as good as ended.
            else Check(lease, Cluster.Scheduler.Now);
        }
    }

    private void Answered(long granted, SimulatedClient client, TimeSpan sentAt)
    {
        if (_kept.TryGetValue(granted, out var last) && last.SentAt >= sentAt) return;
        _kept[granted] = (client, sentAt);
        if (_ended.TryGetValue(granted, out var ended)) Check(ended.Lease, ended.At);
    }

    private void Check(ReferenceLease lease, TimeSpan end)
    {
        if (!_kept.TryGetValue(lease.Granted, out var kept)) return;
        // A clock that jumps ahead is outside the promise; one that stops is not.
        if (Cluster.Nodes.Any(node => node.ClockJumpedAt >= kept.SentAt)) return;
        var lasted = (end - kept.SentAt).TotalMilliseconds * kept.Client.ClockRate;
        Hold(lasted >= LeaseHolder.SurePart * lease.TimeToLive,
            $"lease {lease.Id} has ended {lasted} ms after {kept.Client.Name} kept it alive for {lease.TimeToLive}");
    }
}
