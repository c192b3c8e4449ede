namespace RecoverKV.Client.Connection;

/// <summary>The node in the process of a client.</summary>
/// <param name="Address">Its address in the cluster, which may not be reachable from its own machine.</param>
/// <param name="Listener">Where the client connects instead. The certificate there need not name the host.</param>
internal sealed record HomeNode(ContactPoint Address, ContactPoint Listener);
