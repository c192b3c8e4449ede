using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;
using RecoverKV.Simulation.Cluster;

namespace RecoverKV.Simulation.Properties;

/// <summary>R15: a view becomes active only when a majority of its members, and of those of the active view before it,
/// has accepted it. No active view undoes a change, and a request that is answered as done has its result.</summary>
internal sealed class MembersChangeJointly(SimulatedCluster cluster) : Property(cluster)
{
    private readonly HashSet<(Epoch, MemberId)> _accepted = [];
    private readonly SortedList<Epoch, View> _active = [];

    protected override string Name => "Members change with both majorities";

    public override void OnSend(SimulatedNode node, PeerMessage message)
    {
        if (message is AcceptedView) _accepted.Add((message.Epoch, node.Member));
    }

    public override void AfterStep(SimulatedNode node, ReplicaCore core)
    {
        if (!core.IsSequencer || !_active.TryAdd(core.View.Epoch, core.View)) return;
        var (view, index) = (core.View, _active.IndexOfKey(core.View.Epoch));
        if (index == 0) return;
        var before = _active.GetValueAtIndex(index - 1);
        Hold((view.Roster?.Version ?? 0) >= (before.Roster?.Version ?? 0), $"{view} undoes a change of {before}");
        if (view.Roster is null) return;
        _accepted.Add((view.Epoch, node.Member));
        foreach (var members in new[] { before.Members, view.Members })
        {
            Hold(members.Count(member => _accepted.Contains((view.Epoch, member))) * 2 > members.Length,
                $"{view} is active without a majority of {string.Join(' ', members)}");
        }

        Hold(!view.Members.Any(member => view.HasObserver(member.Node)), $"an observer votes in {view}");
        if (!before.Members.SequenceEqual(view.Members)) Cluster.Statistics.MemberChanges++;
    }

    public override void OnMembershipAnswer(SimulatedNode node, MembershipRequest request, MembershipVerdict verdict)
    {
        if (verdict.Status != MembershipStatus.Done) return;
        var view = _active.GetValueAtIndex(_active.Count - 1);
        if (request.Action is not (MembershipAction.Add or MembershipAction.Remove or MembershipAction.Replace)) return;
        // A later view may be active by now, unless it is the answering node's own.
        if (view.Epoch != node.Core!.View.Epoch) return;
        Hold(view.Lists(new NodeId(request.Node)) == (request.Action != MembershipAction.Remove),
            $"{request.Action} {request.Node} is done, but the members are {string.Join(' ', view.Members)}");
    }
}
