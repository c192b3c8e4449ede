using RecoverKV.Actors.Protocol;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation;
using RecoverKV.Simulation.Cluster;
using RecoverKV.Simulation.Properties;
using static RecoverKV.Specs.Protocol.Given;
using static RecoverKV.Specs.State.StateKit;

namespace RecoverKV.Specs.Simulation;

/// <summary>The simulator does not mistake the correct behavior of a node outside the membership for a
/// violation.</summary>
public sealed class FalseAlarmSpec
{
    // Three members and two spare nodes, without load or faults.
    private readonly SimulatedCluster _cluster =
        new(Scenario.Draw(1, faults: Faults.Membership) with { Nodes = 3, Clients = 0 });

    public FalseAlarmSpec()
    {
        _cluster.Properties.Clear();
        foreach (var node in _cluster.Nodes) node.Start();
        Recovery.Await(_cluster);
    }

    [Fact]
    public void Only_a_replica_that_is_not_a_member_may_drop_a_committed_entry()
    {
        var (member, spare, view) = (_cluster.Nodes[0], _cluster.Nodes[^1], _cluster.ActiveView);
        _cluster.Committed.Add(new JournalImage.Entry(view.Epoch, R(1)), view.Epoch);
        spare.Core!.Replay(new ViewAccepted(view, [], U(0)));
        foreach (var node in _cluster.Nodes)
            node.Appended.Apply(new EntriesAppended(Batch(view.Epoch.Value, 1, 1), U(0)));
        Assert.Equal((view.Epoch, false), (spare.Core.PromisedEpoch, view.HasMember(spare.Member)));

        var (property, drop) = (new CommittedIsNeverDropped(_cluster), new OrphansDropped([Range(1, 1)]));
        property.OnFact(spare, drop);
        Assert.Throws<ViolationException>(() => property.OnFact(member, drop));
    }

    [Fact]
    public void A_run_does_not_end_while_a_node_that_is_not_a_member_is_in_the_middle_of_a_request()
    {
        var state = _cluster.Nodes[^1].Core!.State;
        foreach (var request in Rs(1, 4)) state.Apply(state.Applied.Next, request);
        var deletion = WriteRequestCodec.Create(1, 5, 0, [], command: Then(ADelete(KeyRange.Prefix("k"))));
        void Step(long budget) => state.ApplyStep(U(5), deletion, 0, ref budget);
        Step(budget: 1);
        Assert.True(state.IsPaused);

        _cluster.Scheduler.After(Ms(3000), () => Step(long.MaxValue));
        Recovery.Await(_cluster);
        Assert.Equal(U(5), state.Applied);
    }
}
