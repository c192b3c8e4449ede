using RecoverKV.Actors.Protocol;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R2, R5: once a view exists, active or not, no replica holds a read lease of an older one, even if its
/// process is paused.</summary>
internal sealed class ReadLeasesEndWithTheirView(SimulatedCluster cluster) : Property(cluster)
{
    private View _newest = View.None;

    protected override string Name => "Read leases end before the next view";

    // A candidate accepts its view in the step that creates it.
    public override void OnFact(SimulatedNode node, Fact fact)
    {
        if (fact is not ViewAccepted { View: var view } || view.Epoch <= _newest.Epoch) return;
        _newest = view;
        foreach (var other in Cluster.Nodes)
            if (other is { IsForeign: false, Core: { } core }) AfterStep(other, core);
    }

    public override void AfterStep(SimulatedNode node, ReplicaCore core) => Hold(
        core.View.Epoch >= _newest.Epoch || !core.HasReadLease(node.Clock),
        $"{node.Id} has a read lease in {core.View}, although {_newest} exists");
}
