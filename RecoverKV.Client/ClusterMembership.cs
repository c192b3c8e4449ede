using RecoverKV.Client.Contracts;

namespace RecoverKV.Client;

/// <summary>The nodes of a cluster, and its limits.</summary>
/// <param name="Version">Increases with each requested change, but not when a learner is promoted. Pass it to a change
/// that you decide on from this list, so that the change is refused if another one came first.</param>
/// <param name="Members">The voting members, then the learners and observers.</param>
/// <param name="Limits">The largest key and value.</param>
public sealed record ClusterMembership(long Version, IReadOnlyList<ClusterMember> Members, ClusterLimits Limits)
{
    internal static ClusterMembership Of(ClusterView view) => new(
        view.MembershipVersion,
        [.. view.Nodes.Select(node => MemberOf(node, false, view)),
            .. view.Learners.Select(node => MemberOf(node, true, view))],
        new ClusterLimits(view.MaxKeyBytes, view.MaxValueBytes));

    private static ClusterMember MemberOf(NodeAddress node, bool isLearner, ClusterView view) =>
        new(node.Node, node.Endpoint, isLearner, node.InSync, node.Node == view.Sequencer, node.Replaces)
        {
            IsObserver = node.IsObserver,
        };
}

/// <summary>A node of a cluster.</summary>
/// <param name="Name">The id of the node.</param>
/// <param name="Address">Its address, as <c>host:port</c>.</param>
/// <param name="IsLearner">Whether it does not vote: it has been added and is still catching up, or it is an
/// observer.</param>
/// <param name="IsInSync">Whether it has every committed write, so that writes wait for it.</param>
/// <param name="IsSequencer">Whether it is the sequencer (leader).</param>
/// <param name="Replaces">The member that is removed when this learner is promoted, or null.</param>
public sealed record ClusterMember(
    string Name, string Address, bool IsLearner, bool IsInSync, bool IsSequencer, string? Replaces = null)
{
    /// <summary>Whether it is an observer: a learner that serves clients, and is promoted only on request.</summary>
    public bool IsObserver { get; init; }
}

/// <summary>The largest key and value that a cluster accepts.</summary>
/// <param name="MaxKeyBytes">The largest key, in bytes.</param>
/// <param name="MaxValueBytes">The largest value, in bytes.</param>
public sealed record ClusterLimits(int MaxKeyBytes, int MaxValueBytes);
