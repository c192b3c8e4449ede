namespace RecoverKV.Client.Contracts;

/// <summary>Any message between a client and a gateway. The set is closed: see <c>ClientCodec</c>.</summary>
internal interface IClientMessage;

/// <summary>The only reply to the request with the same id.</summary>
internal interface IReply : IClientMessage
{
    long Id { get; }

    AccessError Error { get; }

    ClusterView? View => null;
}

/// <summary>Asks a gateway for its <see cref="ClusterView"/>.</summary>
internal sealed record ClusterViewRequest(long Id) : IClientMessage;

/// <summary>A node as clients reach it.</summary>
/// <param name="Node">The node id.</param>
/// <param name="Host">Host of its configured address.</param>
/// <param name="Port">Port of its configured address.</param>
/// <param name="InSync">Whether the view counts it as in-sync: worth asking for linearizable reads.</param>
/// <param name="ReservedId">The id that etcd's clients were given when the address was reserved without a name;
/// otherwise 0.</param>
/// <param name="Replaces">The member whose place this learner will take; null if there is none.</param>
/// <param name="IsObserver">Whether it is a learner that serves clients and is not promoted.</param>
/// <param name="Zone">Its zone; empty if it has none, or if the sender does not know it.</param>
internal sealed record NodeAddress(
    string Node, string Host, int Port, bool InSync, long ReservedId = 0, string? Replaces = null,
    bool IsObserver = false, string Zone = "")
{
    /// <summary>Its address as "host:port".</summary>
    internal string Endpoint => FormattableString.Invariant($"{Host}:{Port}");

    /// <summary>Whether this is a reserved address from which no node has joined yet.</summary>
    internal bool IsUnnamed => ReservedId != 0 && Node == PlaceholderName(ReservedId);

    /// <summary>The name of a reserved address until a node joins from it.</summary>
    internal static string PlaceholderName(long reservedId) => $"unnamed-{reservedId:x}";
}

/// <summary>Who leads and who is where, as the answering node knows it. A greater epoch is newer.</summary>
/// <param name="Id">The id of the request, 0 when it accompanies another answer.</param>
/// <param name="Epoch">The epoch of the accepted view, 0 before the first.</param>
/// <param name="Sequencer">The node id of the sequencer, null if none is known to lead now.</param>
/// <param name="Nodes">The members, which vote.</param>
/// <param name="MaxKeyBytes">The longest key that the nodes take.</param>
/// <param name="MaxValueBytes">The longest value that the nodes take.</param>
/// <param name="Cluster">The id of the node's cluster. It is empty before the first view, and in clusters created by a
/// release without cluster ids.</param>
/// <param name="MaxWriteBytes">The longest write in its wire form, all operations together; 0 from builds that did not
/// say it, where it is <see cref="ClientLimits.WriteBytes"/>.</param>
/// <param name="FrameBytes">The largest frame that the nodes take: a message and what is around it
/// (<see cref="ClientLimits.FrameOverhead"/>); 0 from builds that did not say it, where it is
/// <see cref="ClientLimits.FrameBytes"/>.</param>
/// <param name="CommonVersion">The peer protocol version that all nodes are known to support; 0 if the sender does not
/// know. Only a node that has been the sequencer does.</param>
/// <param name="MembershipVersion">Counts requested changes and completed replacements; 0 while the configuration lists
/// the nodes.</param>
internal sealed record ClusterView(
    long Id, long Epoch, string? Sequencer, IReadOnlyList<NodeAddress> Nodes, int MaxKeyBytes, int MaxValueBytes,
    Guid Cluster = default, int MaxWriteBytes = 0, int FrameBytes = 0, int CommonVersion = 0,
    long MembershipVersion = 0) : IClientMessage
{
    /// <summary>The nodes that do not vote: observers, and nodes that have been added and are catching up.</summary>
    public IReadOnlyList<NodeAddress> Learners { get; init; } = [];

    /// <summary>The members, then the learners.</summary>
    internal IEnumerable<NodeAddress> AllNodes => Nodes.Concat(Learners);

    /// <summary>The nodes that may serve clients: the members, then the observers.</summary>
    internal IEnumerable<NodeAddress> MembersAndObservers => Nodes.Concat(Learners.Where(node => node.IsObserver));
}

/// <summary>Asks a node for its <see cref="NodeStatus"/>.</summary>
internal sealed record NodeStatusRequest(long Id) : IClientMessage;

/// <summary>
/// Stops the node that receives it. For tests: refused unless <c>recoverkv.chaos = on</c> there, or the secret is
/// right.
/// </summary>
/// <param name="Id">Chosen by the client.</param>
/// <param name="Clean">True: it leaves in good order. False: the process ends at once, as by kill -9,
/// unanswered.</param>
/// <param name="Secret">The <c>recoverkv.chaos-secret</c> of the node; null: none.</param>
internal sealed record StopNode(long Id, bool Clean, string? Secret = null) : IClientMessage;

/// <summary>
/// Cuts the node that receives it from other nodes. For tests: refused unless <c>recoverkv.chaos = on</c> there, or the
/// secret is right.
/// </summary>
/// <param name="Id">Chosen by the client.</param>
/// <param name="Cut">True to cut, false to restore every link.</param>
/// <param name="Reachable">The node ids that it may still talk to.</param>
/// <param name="HealingOnly">
/// True: only the healing of gaps is limited to the reachable nodes. False: every message between nodes is.
/// </param>
/// <param name="Secret">The <c>recoverkv.chaos-secret</c> of the node; null: none.</param>
internal sealed record PartitionNode(
    long Id, bool Cut, IReadOnlyList<string> Reachable, bool HealingOnly, string? Secret = null) : IClientMessage;

/// <summary>Asks a node for a checkpoint of its current state. Answered when it is on the disk.</summary>
/// <param name="Id">Chosen by the client; the answer carries it.</param>
/// <param name="Purpose">What it is for. Release 0.7.0 ignores that.</param>
internal sealed record CheckpointNode(long Id, CheckpointPurpose Purpose = default) : IClientMessage
{
    /// <summary>The end of the response's text if the node has erased its files.</summary>
    public const string Erased = ", erased";
}

/// <summary>What a checkpoint is asked for.</summary>
internal enum CheckpointPurpose
{
    /// <summary>To be on the disk.</summary>
    Save = 0,

    /// <summary>To be read. The node answers as soon as that is possible, and writes none if nothing has changed.
    /// </summary>
    Backup = 1,

    /// <summary>To remove all that was compacted from the node's checkpoints and journal.</summary>
    Erase = 2,
}

/// <summary>Asks a node for a part of its checkpoint, for a backup.</summary>
/// <param name="Id">Chosen by the client; the answer carries it.</param>
/// <param name="At">The uid of the checkpoint; -1 for the one that there is.</param>
/// <param name="After">Where the part before ended, as its answer says; empty for the first.</param>
/// <param name="MaxBytes">The largest part that the client wants, with the keys in stored rows. With 0, it gets a
/// <see cref="SmallPart"/> with single keys.</param>
internal sealed record BackupRequest(long Id, long At, ReadOnlyMemory<byte> After, int MaxBytes = 0) : IClientMessage
{
    /// <summary>The size of a part that neither a slow link nor the node's other clients wait long for.</summary>
    internal const int SmallPart = 128 * 1024;
}

/// <summary>The answer to <see cref="BackupRequest"/>.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="At">The uid of the checkpoint; -1 if there is none, or another one by now.</param>
/// <param name="Part">The part, in the form in which nodes send it to each other; it says itself where the next one
/// begins.</param>
/// <param name="Cluster">Whose it is.</param>
/// <param name="FrameSize">The largest message of that store, in bytes.</param>
/// <param name="Error">Why it was refused, if users and roles are the reason.</param>
/// <param name="Text">The same in one line.</param>
internal sealed record BackupPart(
    long Id, long At, ReadOnlyMemory<byte> Part, Guid Cluster = default, int FrameSize = 0,
    AccessError Error = AccessError.None, string? Text = null) : IClientMessage, IReply;

/// <summary>The answer to <see cref="StopNode"/>, <see cref="PartitionNode"/> and
/// <see cref="CheckpointNode"/>.</summary>
/// <param name="Id">The id of the request.</param>
/// <param name="Done">Whether it was done, or is under way.</param>
/// <param name="Text">Why not, or what was done, in one line.</param>
/// <param name="Error">Why it was refused, if users and roles are the reason.</param>
internal sealed record AdminReply(
    long Id, bool Done, string? Text = null, AccessError Error = AccessError.None) : IClientMessage, IReply;

/// <summary>
/// What <c>ClientCodec</c> makes of a message whose manifest this version does not know, so that the receiver can say
/// so instead of losing it silently.
/// </summary>
internal sealed record UnknownMessage(string Manifest) : IClientMessage;

/// <summary>The answer of a gateway to an <see cref="UnknownMessage"/>.</summary>
internal sealed record Unsupported(string Manifest) : IClientMessage;
