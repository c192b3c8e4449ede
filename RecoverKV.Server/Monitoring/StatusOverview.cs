using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Monitoring;

/// <summary>What the statuses of the nodes say together. A node that is DEAD or cut off cannot tell what it is in the
/// cluster, so that is taken from the newest view that any node reports.</summary>
internal sealed class StatusOverview
{
    private readonly NodeStatus? _newest;

    public StatusOverview(IReadOnlyList<NodeStatus> nodes)
    {
        Nodes = nodes;
        var clusters = nodes.Where(n => n.Cluster != Guid.Empty).GroupBy(n => n.Cluster).ToList();
        Cluster = clusters.Find(c => 2 * c.Count() > clusters.Sum(other => other.Count()))?.Key ?? Guid.Empty;
        _newest = nodes.Where(n => n.Figures is not null && (Cluster == Guid.Empty || n.Cluster == Cluster))
            .MaxBy(n => (n.Epoch, n.IsSequencer));
    }

    /// <summary>The members and the learners.</summary>
    public IReadOnlyList<NodeStatus> Nodes { get; }

    /// <summary>The removed and waiting nodes that were asked too.</summary>
    public IReadOnlyList<NodeStatus> Others { get; init; } = [];

    /// <summary>The pool, as the node with the newest view sees it.</summary>
    public IReadOnlyList<PoolMember> Pool => View.Pool;

    /// <summary>R12: the cluster that most of the nodes belong to; empty if there is none.</summary>
    public Guid Cluster { get; }

    /// <summary>Whether the cluster commits writes. The other nodes speak for a sequencer that did not respond.
    /// </summary>
    public bool TakesWrites =>
        Witnesses.Max(node => node.Figures?.TakesWrites) ?? Witnesses.Any(node => node.IsServing);

    /// <summary>Whether it is known to commit none. A node outside the cluster cannot tell.</summary>
    public bool IsStalled => !TakesWrites && View.Standing is not (NodeStanding.Waiting or NodeStanding.Removed);

    /// <summary>R5: whether all nodes have responded, and none takes read leases.</summary>
    public bool ReadsByMajority => Nodes.Count > 0 && ReadModes.All(node => node.ByMajority == true);

    /// <summary>The read modes of the pool's further nodes, which may serve other key spaces.</summary>
    public IReadOnlyList<(string Node, bool? ByMajority)> SpareReadModes { get; init; } = [];

    /// <summary>Those of all nodes; null for one that has not reported it.</summary>
    public IEnumerable<(string Node, bool? ByMajority)> ReadModes =>
        Nodes.Select(node => (node.Node, node.Figures?.ReadsByMajority)).Concat(SpareReadModes);

    /// <inheritdoc cref="NodeFigures.PoolFaults"/>
    public IReadOnlyList<PoolFault>? PoolFaults =>
        _newest is { IsSequencer: true, IsServing: true } ? View.PoolFaults : null;

    private IEnumerable<NodeStatus> Witnesses => _newest is { IsSequencer: true } ? [_newest] : Nodes;

    private NodeFigures View => _newest?.Figures ?? new NodeFigures();

    /// <summary>What a node is in the cluster.</summary>
    public NodeStanding StandingOf(NodeStatus node) =>
        View.Members.Any(member => member.Node == node.Node) ? NodeStanding.Member
        : View.Learners.Any(learner => learner.Node == node.Node) ? NodeStanding.Learner
        : node.Figures?.Standing ?? NodeStanding.Member;

    /// <summary>Whether a node is an observer. Its standing is that of a learner.</summary>
    public bool IsObserver(NodeStatus node) =>
        View.Learners.Any(learner => learner.Node == node.Node && learner.IsObserver);

    /// <summary>The standing of a node as people read it, which tells an observer from a learner.</summary>
    public string RoleOf(NodeStatus node) => IsObserver(node) ? "observer" : StatusText.Name(StandingOf(node));

    /// <summary>What a node of the pool is for: member, learner, observer, spare or none. A dash if that is not known,
    /// because no node with a view was asked.</summary>
    public string RoleOf(PoolMember member) => Nodes.FirstOrDefault(node => node.Node == member.Node) is { } node
        && StandingOf(node) is NodeStanding.Member or NodeStanding.Learner
            ? RoleOf(node)
            : member.IsSpare ? "spare" : View.Standing == NodeStanding.Waiting ? "-" : "none";

    /// <summary>Whether a node is the sequencer. One that is cut off may not know yet that it has been
    /// replaced.</summary>
    public bool IsSequencer(NodeStatus node) => node.IsSequencer
        && !Nodes.Any(other => other.IsSequencer && other.Cluster == node.Cluster && other.Epoch > node.Epoch);

    /// <summary>The mode of a node as people read it.</summary>
    public NodeState StateOf(NodeStatus node) => node switch
    {
        { Mode: NodeMode.Dead } => IsExpected(node) ? NodeState.Pending : NodeState.Dead,
        { Mode: NodeMode.Alive } => NodeState.Alive,
        { Mode: NodeMode.Ready } => IsLeftBehind(node) ? NodeState.Zombie : NodeState.Ready,
        { IsServing: true } => NodeState.Serving,
        { Figures: null, Reason: NodeStatus.Starting } => NodeState.Starting,
        { Figures: null } => NodeState.Zombie,
        _ => StandingOf(node) switch
        {
            NodeStanding.Removed => NodeState.Removed,
            NodeStanding.Waiting => IsSpare(node) ? NodeState.Spare : NodeState.Waiting,
            NodeStanding.Learner when node.Epoch == 0 || !IsObserver(node) => NodeState.Joining,
            _ => node.Epoch == 0 ? NodeState.Starting : NodeState.Zombie,
        },
    };

    /// <summary>What a node reports, or why it does not respond; null if there is nothing to say.</summary>
    public string? ReasonOf(NodeStatus node) => StateOf(node) switch
    {
        NodeState.Pending => $"has not started yet, or is {node.Reason ?? "unreachable"}",
        _ => node.Reason is { Length: > 0 } reason ? reason : null,
    };

    /// <summary>The committed writes that a node has not acknowledged; null unless the sequencer reports it.</summary>
    public long? LagOf(NodeStatus node) =>
        View.Members.Concat(View.Learners).FirstOrDefault(other => other.Node == node.Node).Lag;

    // A learner that the sequencer has not heard from, or a member of a cluster that has not formed yet.
    private bool IsExpected(NodeStatus node) => StandingOf(node) == NodeStanding.Learner
        ? _newest is { IsSequencer: true } && LagOf(node) is null
        : _newest is { Epoch: 0 } && View.Standing == NodeStanding.Member && Nodes.All(other => other.Epoch == 0);

    // A node that was down or is cut off calls itself READY until it learns that a later view has dropped it.
    private bool IsLeftBehind(NodeStatus node) => _newest is { IsSequencer: true } && _newest.Epoch > node.Epoch
        && View.Members.Any(member => member.Node == node.Node && !member.IsInSync);

    private bool IsSpare(NodeStatus node) =>
        Pool.Concat(node.Figures?.Pool ?? []).Any(member => member.Node == node.Node && member.IsSpare);
}
