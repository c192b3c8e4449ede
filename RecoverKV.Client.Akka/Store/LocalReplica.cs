using RecoverKV.Client.Writes;

namespace RecoverKV.Client.Akka.Store;

/// <summary>The replica beside a store actor that runs in a node.</summary>
/// <param name="Writer">Takes writes and keep-alives in place of the client. While it is null, they wait.</param>
/// <param name="CutOff">Ends the watches.</param>
internal sealed record LocalReplica(IWriter? Writer, CancellationToken CutOff)
{
    /// <inheritdoc cref="NodeState.Serves"/>
    public bool Serves { get; init; }

    /// <inheritdoc cref="NodeState.Leads"/>
    public bool Leads { get; init; }

    public static NotDoneException WatchEnded =>
        new("The watch ended: this node has lost contact with its cluster; use another node.");
}
