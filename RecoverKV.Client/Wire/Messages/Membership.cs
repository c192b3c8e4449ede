namespace RecoverKV.Client.Contracts;

/// <summary>What a <see cref="MembershipRequest"/> asks for.</summary>
internal enum MembershipAction
{
    /// <summary>Changes nothing. The reply carries the view of a sequencer that is in service.</summary>
    List = 0,

    /// <summary>Adds a learner, which the sequencer promotes when it has caught up. Without a name it reserves the
    /// address for the node that joins from there.</summary>
    Add = 1,

    /// <summary>Removes a member or a learner.</summary>
    Remove = 2,

    /// <summary>Adds a learner that takes the place of a member when it has caught up.</summary>
    Replace = 3,

    /// <summary>Changes the address of a node.</summary>
    Update = 4,

    /// <summary>Raises the limits of keys and values.</summary>
    RaiseLimits = 5,

    /// <summary>Makes a member the sequencer.</summary>
    MoveSequencer = 6,

    /// <summary>Adds a learner that serves clients and is not promoted.</summary>
    AddObserver = 7,

    /// <summary>Makes an observer a learner, which the sequencer promotes when it has caught up.</summary>
    Promote = 8,
}

/// <summary>
/// Asks the sequencer for a change of the membership. A request names the result that it wants, and a node keeps
/// nothing about it. The client therefore sends it again until the reply is neither
/// <see cref="MembershipStatus.Pending"/> nor <see cref="MembershipStatus.NotSequencer"/>.
/// </summary>
/// <param name="Id">Chosen by the client; the reply carries it.</param>
/// <param name="Action">What is asked for.</param>
internal sealed record MembershipRequest(long Id, MembershipAction Action) : IClientMessage
{
    /// <summary>The node to add, remove, update or move the sequencer to.</summary>
    public string Node { get; init; } = "";

    /// <summary>The address of that node, as "host:port".</summary>
    public string Address { get; init; } = "";

    /// <summary>The member that the node replaces.</summary>
    public string Replaces { get; init; } = "";

    /// <summary>The new limit of keys; 0 keeps the current one.</summary>
    public int MaxKeyBytes { get; init; }

    /// <summary>The new limit of values; 0 keeps the current one.</summary>
    public int MaxValueBytes { get; init; }

    /// <summary>The <see cref="ClusterView.MembershipVersion"/> that the request was made against. Under another one
    /// it is refused, unless its result already holds.</summary>
    public long Version { get; init; }

    /// <summary>The cluster that is meant; empty for any.</summary>
    public Guid Cluster { get; init; }
}

/// <summary>The outcome of a <see cref="MembershipRequest"/>.</summary>
internal enum MembershipStatus
{
    /// <summary>The result holds in an active view.</summary>
    Done = 0,

    /// <summary>A view change is in progress.</summary>
    Pending = 1,

    /// <summary>This node is not the sequencer.</summary>
    NotSequencer = 2,

    /// <summary>Another change came first.</summary>
    Conflict = 3,

    /// <summary>A name, an address or a limit is not valid, or the request is for another cluster.</summary>
    Invalid = 4,

    /// <summary>The cluster has no such node.</summary>
    UnknownNode = 5,

    /// <summary>The name or the address belongs to another node.</summary>
    InUse = 6,

    /// <summary>The change could cost the quorum, or a node is not in the state that it needs.</summary>
    Unsafe = 7,

    /// <summary>A node runs a release that cannot change the membership.</summary>
    NeedsUpgrade = 8,
}

/// <summary>The reply to a <see cref="MembershipRequest"/>.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="Status">The outcome.</param>
/// <param name="Reason">Why the request was refused or has to wait, in one line.</param>
/// <param name="View">The node's view; null while its replica is out of service.</param>
internal sealed record MembershipReply(
    long Id, MembershipStatus Status, string? Reason = null, ClusterView? View = null) : IReply
{
    /// <summary>Why it was refused, if users and roles are the reason.</summary>
    public AccessError Error { get; init; }
}
