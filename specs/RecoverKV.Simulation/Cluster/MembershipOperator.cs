using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Simulation.Cluster;

/// <summary>Operators who change the membership at random, several at a time and without regard for the cluster's
/// health. Each repeats its request at a node that believes it leads, as the client library does.</summary>
internal sealed class MembershipOperator(SimulatedCluster cluster, Prng random)
{
    // An address at which nothing runs.
    private const string Mistyped = "ghost";

    private readonly HashSet<MembershipRequest> _open = [];
    private long _id;

    /// <summary>Whether a request is being repeated.</summary>
    public bool IsBusy => _open.Count > 0;

    /// <summary>Whether a request may still take a member away.</summary>
    public bool IsRemoving => _open.Any(request => request.Action == MembershipAction.Remove);

    /// <summary>Gives up all open requests.</summary>
    public void Stop() => _open.Clear();

    /// <summary>Begins a request against the view of this sequencer.</summary>
    /// <param name="leader">The sequencer.</param>
    /// <param name="mayShrink">False while a smaller cluster could lose its majority to a damaged disk.</param>
    public MembershipRequest? Begin(SimulatedNode leader, bool mayShrink)
    {
        var view = leader.Core!.View;
        if (Draw(view, mayShrink) is not { } drawn) return null;
        var request = drawn with { Id = ++_id, Version = view.Roster?.Version ?? 0 };
        _open.Add(request);
        Send(request, cluster.Scheduler.Now + 5 * cluster.Scenario.Options.Lease);
        return request;
    }

    private MembershipRequest? Draw(View view, bool mayShrink)
    {
        var member = random.Pick(view.Members).Node.Name;
        var outside = cluster.NodeIds.Where(node => !view.Lists(node)).ToArray();
        var added = outside.Length == 0 || random.Chance(0.1) ? Mistyped : random.Pick(outside).Name;
        var learner = view.Learners.FirstOrDefault()?.Node.Name;
        return random.Below(24) switch
        {
            23 => learner is null ? null : Request(MembershipAction.Promote, learner),
            >= 20 => Request(MembershipAction.AddObserver, added),
            < 5 => Request(MembershipAction.Add, added),
            < 11 => Request(MembershipAction.Replace, added) with { Replaces = member },
            < 16 => mayShrink ? Request(MembershipAction.Remove, member) : null,
            16 => learner is not null && mayShrink ? Request(MembershipAction.Remove, learner) : null,
            17 => Request(MembershipAction.MoveSequencer, member),
            18 => Request(MembershipAction.Update, member) with { Address = $"{member}:{random.Between(1, 3)}" },
            _ => Request(MembershipAction.RaiseLimits, "") with
            {
                MaxKeyBytes = (view.Roster?.MaxKeyBytes ?? cluster.Scenario.Options.MaxKeyBytes) + 1,
            },
        };
    }

    private static MembershipRequest Request(MembershipAction action, string node) =>
        new(0, action) { Node = node, Address = SimulatedNode.AddressOf(new NodeId(node)) };

    private void Send(MembershipRequest request, TimeSpan giveUpAt) =>
        cluster.Scheduler.After(cluster.Network.Delay() + TimeSpan.FromMilliseconds(5), () =>
        {
            if (cluster.Scheduler.Now > giveUpAt) _open.Remove(request);
            if (!_open.Contains(request)) return;
            var leaders = cluster.Nodes.Where(n => n is { IsPaused: false, Core.HasSequencer: true }).ToArray();
            if (leaders.Length > 0) Ask(random.Pick(leaders), request);
            Send(request, giveUpAt);
        });

    private void Ask(SimulatedNode node, MembershipRequest request) => node.Input(core =>
    {
        var verdict = core.ChangeMembership(node.Clock, request);
        if (verdict.Status is MembershipStatus.Pending or MembershipStatus.NotSequencer) return;
        _open.Remove(request);
        cluster.Trace.Add(
            cluster.Scheduler.Now, "membership", node.Id.Name, "",
            $"{request.Action} {request.Node} {request.Replaces}: {verdict.Status} {verdict.Reason}");
        foreach (var property in cluster.Properties) property.OnMembershipAnswer(node, request, verdict);
    });
}
