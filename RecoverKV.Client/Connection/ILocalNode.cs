using RecoverKV.Client.Contracts;

namespace RecoverKV.Client.Connection;

/// <summary>A node in the client's own process, which the client reaches without a socket. Thread-safe.</summary>
internal interface ILocalNode
{
    /// <summary>Its address in the cluster's views.</summary>
    ContactPoint Address { get; }

    /// <summary>Connects a client, and returns the function that sends a request. That function returns false while the
    /// node is not running.</summary>
    /// <param name="principal">For whom the client acts.</param>
    /// <param name="received">Receives the replies on a thread of the node, so it must be brief.</param>
    /// <param name="lost">Called when the node has stopped, so that replies may be missing.</param>
    Func<IClientMessage, bool> Connect(Principal principal, Action<IClientMessage> received, Action lost);
}
