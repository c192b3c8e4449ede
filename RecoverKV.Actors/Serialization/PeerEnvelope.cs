using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Serialization;

/// <summary>A message between replicas, together with its header.</summary>
/// <param name="Header">R12: identifies the sender, the receiver and the cluster.</param>
/// <param name="Message">The payload.</param>
internal sealed record PeerEnvelope(Header Header, PeerMessage Message);
