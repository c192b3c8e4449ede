using System.Buffers.Binary;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol.Membership;

namespace RecoverKV.Actors.Replica;

/// <summary>R12: when a node may found a cluster, and the ids by which such clusters are recognized.</summary>
/// <remarks>A cluster that is founded empty has a UUID of version 8, whose last four bytes are the Unix time. Restores,
/// rescues and imports create version 4.</remarks>
/// <param name="network">The node's network context. Its port is open.</param>
/// <param name="superseded">See <see cref="IFounding.Superseded"/>.</param>
/// <param name="time">The clocks.</param>
internal sealed class Founding(ListenerContext network, string? superseded, TimeProvider time) : IFounding
{
    private const int IdVersion = 8, TimeOffset = 12;

    // A sequencer tries to connect with each heartbeat, unless its last attempt has only just failed.
    private const int HeartbeatsToListen = 4;

    // The handshake does not prove that the stranger will ever send a valid message.
    private static readonly TimeSpan StrangerTimeout = TimeSpan.FromSeconds(5);

    private readonly long _startedAt = time.GetTimestamp();
    private long? _strangerSeenAt;

    public string? Superseded => superseded;

    public bool MayFound
    {
        get
        {
            if (network.IsSoughtByStranger)
                return time.GetElapsedTime(_strangerSeenAt ??= time.GetTimestamp()) >= StrangerTimeout;
            // Several founders wait for each other anyway.
            var heartbeat = network.Settings.ProtocolOptions(Guid.Empty, 1, 0).HeartbeatInterval;
            return network.Settings.Members.Count > 1
                || time.GetElapsedTime(_startedAt) >= HeartbeatsToListen * heartbeat;
        }
    }

    public Guid NewCluster()
    {
        var id = Guid.NewGuid().ToByteArray(bigEndian: true);
        id[6] = (byte)((IdVersion << 4) | (id[6] & 0x0F));
        BinaryPrimitives.WriteUInt32BigEndian(
            id.AsSpan(TimeOffset), uint.CreateSaturating(time.GetUtcNow().ToUnixTimeSeconds()));
        return new Guid(id, bigEndian: true);
    }

    public TimeSpan? AgeOf(Guid cluster) => cluster.Version != IdVersion
        ? null
        : time.GetUtcNow() - DateTimeOffset.FromUnixTimeSeconds(
            BinaryPrimitives.ReadUInt32BigEndian(cluster.ToByteArray(bigEndian: true).AsSpan(TimeOffset)));
}
