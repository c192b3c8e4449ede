namespace RecoverKV.Client.Connection;

/// <summary>The node in the process of a client.</summary>
/// <param name="Address">Its address in the cluster, which may not be reachable from its own machine.</param>
/// <param name="Listener">Where the client connects instead.</param>
/// <param name="IsCutOff">Whether it has lost its cluster.</param>
internal sealed record HomeNode(ContactPoint Address, ContactPoint Listener, Func<bool> IsCutOff);
