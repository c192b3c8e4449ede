namespace RecoverKV.Client.Akka;

/// <summary>Asks a node's store actor for its <see cref="NodeState"/>.</summary>
internal sealed record NodeProbe : StoreRequest
{
    /// <summary>What the node adds for <see cref="NodeState.Nodes"/>. It is not sent.</summary>
    internal IReadOnlyList<string> Nodes { get; init; } = [];
}

/// <summary>The reply to <see cref="NodeProbe"/>.</summary>
/// <param name="Cluster">The id of the cluster; empty while the node does not know it.</param>
/// <param name="Serves">Whether the node is in contact with a sequencer, and is not about to stop.</param>
/// <param name="Leads">Whether it is the sequencer.</param>
/// <param name="Nodes">The addresses of the store actors of all nodes, as far as it knows them.</param>
internal sealed record NodeState(Guid Cluster, bool Serves, bool Leads, IReadOnlyList<string> Nodes) : StoreReply;
