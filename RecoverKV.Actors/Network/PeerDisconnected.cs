namespace RecoverKV.Actors.Network;

/// <summary>From a transport to a replica: the last connection to a node has ended.</summary>
internal sealed record PeerDisconnected(string Node);
