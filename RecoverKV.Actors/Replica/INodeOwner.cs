using RecoverKV.Actors.Protocol;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Replica;

/// <summary>What the actors of a node tell the program that runs it. Called from any thread; the first call
/// counts.</summary>
internal interface INodeOwner
{
    /// <summary>Where the replica publishes its progress.</summary>
    ReplicaProgress Progress { get; }

    /// <summary>The replica has started, or has accepted another view. Every call counts.</summary>
    void ViewChanged(ClusterView view);

    /// <summary>R8: the replica has left in good order; the others do without it. It may still write a
    /// checkpoint.</summary>
    void Leaves();

    /// <summary>R8: the replica has left in good order, and nothing more is to be done.</summary>
    void Left();

    /// <summary>R11: the data folder must be set aside, and the node begin with a new one.</summary>
    void StartOver(string reason);

    /// <inheritdoc cref="Effect.GiveWay"/>
    void GiveWay(Effect.GiveWay to);

    /// <summary>The node cannot go on.</summary>
    void Failed(NodeFailedException failure);
}
