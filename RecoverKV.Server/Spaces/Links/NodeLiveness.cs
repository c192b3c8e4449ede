using System.Buffers.Binary;
using System.Collections.Concurrent;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Threading;

namespace RecoverKV.Server.Spaces.Links;

/// <summary>R18: which nodes answer the pings of this one, and how late their spaces run. An answer proves both
/// directions of a link. Thread-safe.</summary>
/// <param name="self">This node.</param>
/// <param name="waits">For how long its spaces wait for a thread.</param>
/// <param name="clock">Monotonic milliseconds.</param>
internal sealed class NodeLiveness(NodeId self, RecentPeak waits, Func<long> clock) : INodeLiveness
{
    // In milliseconds. The answers of a healthy peer are up to 1.5 sweeps apart.
    private const long SweepInterval = 1000, Silence = 2500, MaxPeerLateness = 2500;

    private readonly ConcurrentDictionary<NodeId, (long HeardAt, long Lateness)> _peers = [];
    private long _sweptAt = clock();

    /// <summary>This node's lateness in milliseconds. An overdue sweep shows a pause of the whole process.</summary>
    public long Own
    {
        get
        {
            var now = clock();
            return waits.Add(now, now - Volatile.Read(ref _sweptAt) - SweepInterval);
        }
    }

    /// <summary>The answer to a ping.</summary>
    public byte[] Answer()
    {
        byte[] frame = [(byte)FrameKind.Ping, 0, 0];
        BinaryPrimitives.WriteUInt16LittleEndian(frame.AsSpan(1), (ushort)Math.Min(Own, ushort.MaxValue));
        return frame;
    }

    /// <summary>Takes the answer of a peer.</summary>
    public void Heard(NodeId peer, byte[] answer)
    {
        var lateness = answer.Length > sizeof(ushort) ? BinaryPrimitives.ReadUInt16LittleEndian(answer.AsSpan(1)) : 0;
        _peers[peer] = (clock(), Math.Min(lateness, MaxPeerLateness));
    }

    /// <summary>Call it once a second. Returns whether a peer has fallen silent since the last call.</summary>
    public bool Sweep()
    {
        var now = clock();
        waits.Add(now, now - _sweptAt - SweepInterval);
        Volatile.Write(ref _sweptAt, now);
        var hasLost = false;
        foreach (var peer in _peers) hasLost |= AliveFor(peer.Key) <= TimeSpan.Zero && _peers.TryRemove(peer);
        return hasLost;
    }

    /// <inheritdoc/>
    public TimeSpan AliveFor(NodeId node) => TimeSpan.FromMilliseconds(
        node == self ? Silence
        : _peers.TryGetValue(node, out var peer) ? peer.HeardAt + Silence + 2 * Math.Max(Own, peer.Lateness) - clock()
        : 0);

    /// <inheritdoc/>
    public TimeSpan LatenessOf(NodeId node) =>
        TimeSpan.FromMilliseconds(node == self ? Own : _peers.GetValueOrDefault(node).Lateness);
}
