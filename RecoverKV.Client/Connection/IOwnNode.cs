using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>The node in the process of a client, which reaches it without a socket or a login.</summary>
internal interface IOwnNode
{
    /// <summary>Its address in the cluster.</summary>
    ContactPoint Address { get; }

    /// <summary>Opens a link for the client's principal and key space.</summary>
    /// <param name="loop">The client's loop.</param>
    /// <param name="redirected">Receives the nodes with a replica of the space, if this one has none.</param>
    /// <exception cref="IOException">The node does not run the space now.</exception>
    INodeLink Connect(EventLoop loop, Action<ContactPoint[]>? redirected);
}
