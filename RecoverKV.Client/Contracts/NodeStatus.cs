using System.Text.Json.Serialization;

namespace RecoverKV.Client.Contracts;

/// <summary>The state of a node, which determines what it can serve.</summary>
public enum NodeMode
{
    /// <summary>The node is not running or cannot be reached. A node never reports this about itself.</summary>
    Dead = 0,

    /// <summary>The node is running, but it is not in-sync or does not take part in the cluster. It may serve all the
    /// same: see <see cref="NodeStatus.IsServing"/>.</summary>
    Zombie = 1,

    /// <summary>The node is in-sync, but currently has no sequencer (leader) that a majority follows.</summary>
    Ready = 2,

    /// <summary>The node is in-sync and answers linearizable reads.</summary>
    Alive = 3,
}

/// <summary>The status that a node reports about itself.</summary>
/// <param name="Id">The id of the request that this status answers.</param>
/// <param name="Node">The id of the node.</param>
/// <param name="Host">The host of the node's configured address.</param>
/// <param name="Port">The port of the node's configured address.</param>
/// <param name="ProcessId">The id of the node's operating system process.</param>
/// <param name="Mode">The state of the node.</param>
/// <param name="Epoch">The epoch (term) of the view that the node has accepted.</param>
/// <param name="IsSequencer">Whether the node is currently the sequencer (leader).</param>
/// <param name="Sequencer">The id of the sequencer of the node's view, or null if the node knows of no current
/// sequencer.</param>
/// <param name="Uid">The uid up to which the node has every write.</param>
/// <param name="CommittedUid">The uid up to which the node knows every write to be committed.</param>
/// <param name="Gap">The number of uids that the node lacks, up to the highest one that it knows to be
/// committed.</param>
/// <param name="Keys">The number of keys in the node's state.</param>
/// <param name="Reason">Why the node is out of service, if it is and the reason is known.</param>
/// <param name="AppliedUid">The uid up to which the node has applied writes to its in-memory state.</param>
/// <param name="Digest">A digest of the node's keys, values and their uids. Replicas with the same
/// <paramref name="AppliedUid"/> have the same digest. It detects accidental differences, not tampering.</param>
/// <param name="IsAlone">Whether the node cannot reach any peer and serves <see cref="ReadConsistency.Available"/>
/// reads from its local data (<c>recoverkv.on-partition = available</c>).</param>
/// <param name="Cluster">The id of the node's cluster. It is empty before the first view, and in clusters created by a
/// release without cluster ids.</param>
/// <param name="Revision">The revision of the node's state: 1 plus the number of writes that changed something.</param>
[method: JsonConstructor]
public sealed record NodeStatus(
    long Id, string Node, string Host, int Port, int ProcessId, NodeMode Mode, long Epoch, bool IsSequencer,
    string? Sequencer, long Uid, long CommittedUid, long Gap, long Keys, string? Reason = null,
    long AppliedUid = 0, long Digest = 0, bool IsAlone = false, Guid Cluster = default, long Revision = 0)
    : IClientMessage, IReply
{
    /// <summary>The <see cref="Reason"/> of a node that is reading its data after its start.</summary>
    internal const string Starting = "the replica is starting";

    private readonly Uncompared _figures;

    /// <summary>The node's measurements; null from a replica that is out of service.</summary>
    internal NodeFigures? Figures
    {
        get => _figures.Value;
        init => _figures = new Uncompared(value);
    }

    /// <summary>Whether the node serves linearizable reads and watches: it is <see cref="NodeMode.Alive"/>, or it is an
    /// observer or a member outside the in-sync set that follows the sequencer closely.</summary>
    [JsonIgnore]
    public bool IsServing => Mode == NodeMode.Alive || Outside != OutsideReason.None;

    /// <inheritdoc cref="NodeFigures.Outside"/>
    internal OutsideReason Outside => Figures?.Outside ?? OutsideReason.None;

    /// <summary>Whether the node serves, and is not about to rejoin the in-sync set.</summary>
    internal bool IsSettled => IsServing && Outside != OutsideReason.Rejoining;

    /// <summary>Creates a status without a cluster id and a revision.</summary>
    public NodeStatus(
        long Id, string Node, string Host, int Port, int ProcessId, NodeMode Mode, long Epoch, bool IsSequencer,
        string? Sequencer, long Uid, long CommittedUid, long Gap, long Keys, string? Reason, long AppliedUid,
        long Digest, bool IsAlone)
        : this(
            Id, Node, Host, Port, ProcessId, Mode, Epoch, IsSequencer, Sequencer, Uid, CommittedUid, Gap, Keys, Reason,
            AppliedUid, Digest, IsAlone, Guid.Empty)
    {
    }

    /// <summary>Deconstructs the status into all its members except <see cref="Cluster"/> and
    /// <see cref="Revision"/>.</summary>
    public void Deconstruct(
        out long Id, out string Node, out string Host, out int Port, out int ProcessId, out NodeMode Mode,
        out long Epoch, out bool IsSequencer, out string? Sequencer, out long Uid, out long CommittedUid, out long Gap,
        out long Keys, out string? Reason, out long AppliedUid, out long Digest, out bool IsAlone) =>
        (Id, Node, Host, Port, ProcessId, Mode, Epoch, IsSequencer, Sequencer, Uid, CommittedUid, Gap, Keys, Reason,
            AppliedUid, Digest, IsAlone, _, _) = this;

    // Two statuses are equal if their public members are.
    private readonly record struct Uncompared(NodeFigures? Value)
    {
        public bool Equals(Uncompared other) => true;

        public override int GetHashCode() => 0;
    }

    AccessError IReply.Error => AccessError.None;
}
