namespace RecoverKV.Actors.Network;

/// <summary>R18: a node has stopped responding. A replica that rests then ticks, and checks who is left.</summary>
internal sealed record PeerFellSilent;
