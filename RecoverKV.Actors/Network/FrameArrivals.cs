using System.Collections.Concurrent;
using RecoverKV.Actors.Protocol;

namespace RecoverKV.Actors.Network;

/// <summary>The peers from which a frame is arriving that takes long on its link. Thread-safe.</summary>
internal sealed class FrameArrivals
{
    // In milliseconds. A connection reports such a frame twice a second.
    private const long Recent = 1500;

    private readonly ConcurrentDictionary<string, long> _reportedAt = [];

    public void Note(string peer) => _reportedAt[peer] = Environment.TickCount64;

    /// <inheritdoc cref="ProtocolOptions.IsDelivering"/>
    public bool IsDelivering(NodeId peer) =>
        _reportedAt.TryGetValue(peer.Name, out var at) && Environment.TickCount64 - at < Recent;
}
