using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

// R15: membership changes, and faults that are timed to hit each of their steps.
internal sealed partial class Nemesis
{
    /// <summary>A node journals an event. A promise or a view during a change is a step of that change.</summary>
    public void OnFact(SimulatedNode node, Fact fact)
    {
        if (fact is not (Promised or ViewAccepted)) return;
        OnStepOfViewChange(node, fact);
        if (!_cluster.Scenario.ChangesMembers || _stopped) return;
        var view = node.Core!.View;
        if (!(_operator.IsBusy || view.IsJoint || view.Learners.Any())) return;
        if (!_random.Chance(_cluster.Scenario.FaultsPerStep)) return;
        // Before the event is on disk, or just after the node has answered.
        var delay = _cluster.Scenario.MaxDiskDelay + _random.OneOf(TimeSpan.Zero, _cluster.Scenario.MaxDelay);
        Later(0, delay.TotalMilliseconds, () => Interrupt(node, view));
    }

    private void ChangeMembership()
    {
        if (Leader() is not { } leader) return;
        Count(Faults.Membership);
        var request = _operator.Begin(leader, mayShrink: !_disks.HasLostData);
        // The member cannot learn of its removal, and keeps its read lease.
        if (request is { Action: MembershipAction.Remove } && _cluster.Find(new NodeId(request.Node)) is { } removed
            && _random.Chance(0.3))
            Split([removed]);
        else if (request is { Action: MembershipAction.Add or MembershipAction.Replace } && _random.Chance(0.2))
            LeaveAloneWithLearner(new NodeId(request.Node), _cluster.Scheduler.Now + _cluster.Scenario.Options.Lease);
        else if (_random.Chance(0.2)) _operator.Begin(leader, mayShrink: !_disks.HasLostData);
    }

    // Together they would be a majority of three members, if a learner counted.
    private void LeaveAloneWithLearner(NodeId learner, TimeSpan limit)
    {
        var view = _cluster.ActiveView;
        if (view.Lists(learner)) Split([.. _cluster.Nodes.Where(n => n.Id == learner || n.Id == view.Sequencer)]);
        else if (_cluster.Scheduler.Now < limit) Later(1, 10, () => LeaveAloneWithLearner(learner, limit));
    }

    private void Interrupt(SimulatedNode node, View view)
    {
        var sequencer = _cluster.Find(view.Sequencer) ?? node;
        var previous = view.Roster?.Previous ?? view.Members;
        switch (_random.Below(6))
        {
            case 0:
                Crash(node, Faults.Crash);
                break;
            case 1:
                Crash(sequencer, Faults.Crash);
                break;
            case 2:
                Split([node]);
                break;
            case 3:
                Partition(Faults.Partition);
                break;
            default:
                // The sequencer keeps the nodes that are coming in, and the old members keep each other.
                Split([.. _cluster.Nodes.Where(n => n == sequencer || !previous.Contains(n.Member))]);
                break;
        }
    }

    private void Split(SimulatedNode[] side) => Cut(
        Faults.Partition,
        [.. side.SelectMany(a => _cluster.Nodes.Except(side).SelectMany(b => new[] { (a, b), (b, a) }))]);
}
