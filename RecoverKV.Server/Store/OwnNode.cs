using RecoverKV.Actors;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Server.Store;

/// <summary>This node, as one of its own clients sees it.</summary>
/// <param name="address">The node's address in the cluster.</param>
/// <param name="principal">For whom the client acts.</param>
/// <param name="locate">Finds the client's key space.</param>
internal sealed class OwnNode(ContactPoint address, Principal principal, Func<OwnNode.Route> locate) : IOwnNode
{
    /// <param name="Replica">The latest run of this node's replica; null if there is none.</param>
    /// <param name="Refusal">The reason if it does not run.</param>
    /// <param name="Redirect">The addresses of other replicas, as in a handshake.</param>
    public sealed record Route(RecoverKvNode? Replica, string Refusal = NodeStatus.Starting, string Redirect = "");

    public ContactPoint Address => address;

    public INodeLink Connect(EventLoop loop, Action<ContactPoint[]>? redirected)
    {
        var (replica, refusal, redirect) = locate();
        if (redirect.Length > 0) redirected?.Invoke(ContactPoint.ParseRedirect(redirect));
        return replica is { Completion.IsCompleted: false }
            ? new InProcessLink(replica, principal, loop)
            : throw new IOException(refusal);
    }
}
