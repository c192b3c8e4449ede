using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R13: a keep-alive is acknowledged only in the view that was active when it arrived, or a later
/// one.</summary>
internal sealed class DeposedRenewsNothing(SimulatedCluster cluster) : Property(cluster)
{
    private readonly Dictionary<LeaseAsk, Epoch> _activeAtArrival = [];

    protected override string Name => "A deposed sequencer renews no lease";

    public override void OnRequest(LeaseAsk ask) => _activeAtArrival.TryAdd(ask, Cluster.ActiveView.Epoch);

    public override void OnLeaseAnswer(SimulatedNode node, LeaseAsk ask, LeaseReply reply)
    {
        if (reply.Status != ReadStatus.Done || ask.Request.Question != LeaseQuestion.KeepAlive) return;
        var (view, active) = (node.Core!.View, _activeAtArrival[ask]);
        Hold(view.Epoch >= active, $"{node.Id} acknowledges in {view} a keep-alive that arrived in epoch {active}");
    }
}
