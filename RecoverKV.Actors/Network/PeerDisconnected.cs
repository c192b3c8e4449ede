namespace RecoverKV.Actors.Network;

/// <summary>From the transport to the replica, through the gateway: the last connection to a node has ended.</summary>
internal sealed record PeerDisconnected(string Node);
