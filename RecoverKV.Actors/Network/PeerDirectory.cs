using RecoverKV.Actors.Configuration;

namespace RecoverKV.Actors.Network;

/// <summary>The addresses of the other nodes. Nothing but reachability depends on them, because a node proves its name
/// in the handshake. Thread-safe.</summary>
/// <param name="configured">The nodes of <c>recoverkv.members</c>.</param>
internal sealed class PeerDirectory(IReadOnlyList<Member> configured)
{
    private volatile IReadOnlyList<Member> _nodes = configured;
    private int _version;

    /// <summary>Changes whenever an address does, so that callers may cache what they have found.</summary>
    public int Version => Volatile.Read(ref _version);

    /// <summary>The replica has accepted a view that records these nodes. They replace the configured ones.</summary>
    public void UseRecorded(IReadOnlyList<Member> nodes)
    {
        _nodes = nodes;
        Interlocked.Increment(ref _version);
    }

    /// <summary>The node with this id; null if its address is not known.</summary>
    public Member? Find(string node) => _nodes.FirstOrDefault(m => m.Node.Name == node);

    /// <summary>The node at this address; null if none is known.</summary>
    public Member? Find(string host, int port) => _nodes.FirstOrDefault(m => m.IsAt(host, port));
}
