using RecoverKV.Actors.Configuration;

namespace RecoverKV.Actors.Network;

/// <summary>
/// The addresses of the other nodes. Nothing but reachability depends on them, because a node proves its name in the
/// handshake. The listed nodes are those that the view records, or else the configured ones. Other nodes are known by
/// the address that they announced, so that a joining node can answer its sequencer. Thread-safe.
/// </summary>
internal sealed class PeerDirectory
{
    /// <summary>How many announced addresses are kept. The oldest is forgotten first.</summary>
    internal const int MaxAnnounced = 32;

    private readonly Lock _gate = new();
    private readonly IReadOnlyList<Member> _configured;
    private volatile IReadOnlyList<Member> _listed;
    private volatile Member[] _announced = [];
    private int _version;

    /// <param name="configured">The nodes of <c>recoverkv.members</c>.</param>
    public PeerDirectory(IReadOnlyList<Member> configured) => _listed = _configured = configured;

    /// <summary>Changes whenever an address does, so that callers may cache what they have found.</summary>
    public int Version => Volatile.Read(ref _version);

    /// <summary>Whether the view records the nodes, so that <c>recoverkv.members</c> no longer applies.</summary>
    public bool IsRecorded => !ReferenceEquals(_listed, _configured);

    /// <summary>The replica has accepted a view. A node that is no longer listed keeps its address as an announced
    /// one, so that it can be told of its removal.</summary>
    /// <param name="nodes">The nodes that the view records, or the configured list if it records none.</param>
    public void UseRecorded(IReadOnlyList<Member> nodes)
    {
        lock (_gate)
        {
            var isSame = nodes.SequenceEqual(_listed);
            foreach (var former in _listed.Where(old => nodes.All(m => m.Node != old.Node))) Remember(former);
            _listed = nodes;
            if (!isSame) Interlocked.Increment(ref _version);
        }
    }

    /// <summary>An authenticated peer has announced its address.</summary>
    /// <returns>Why the address is not accepted; null if it is.</returns>
    public string? Announce(Member peer)
    {
        lock (_gate)
        {
            if (_listed.FirstOrDefault(m => m.Node == peer.Node) is { } listed)
            {
                Remember(peer);
                return listed.IsWhere(peer) ? null
                    : !IsRecorded ? $"recoverkv.members on this node has {listed}"
                    : $"the cluster has {listed}; if the node has moved, run `recoverkv member update {peer.Node} "
                        + $"{peer.Endpoint}`";
            }

            var isNew = !_announced.Contains(peer);
            Remember(peer);
            if (isNew) Interlocked.Increment(ref _version);
            return null;
        }
    }

    /// <summary>The listed nodes that last announced another address, perhaps before the view was read.</summary>
    public IEnumerable<Member> Disputed =>
        _announced.Where(peer => _listed.Any(m => m.Node == peer.Node && !m.IsWhere(peer)));

    /// <summary>Uses another address for a listed node, until the replica accepts a view.</summary>
    public void Correct(Member peer)
    {
        lock (_gate) UseRecorded([peer, .. _listed.Where(m => m.Node != peer.Node && !m.IsWhere(peer))]);
    }

    /// <summary>The node with this id; null if its address is not known.</summary>
    public Member? Find(string node) => Find(m => m.Node.Name == node);

    /// <summary>The node at this address; null if none is known.</summary>
    public Member? Find(string host, int port) => Find(m => m.IsAt(host, port));

    /// <summary>Whether it is a problem if this node cannot be reached. It is not for a removed node.</summary>
    public bool IsExpected(Member peer) => !IsRecorded || _listed.Contains(peer);

    private Member? Find(Func<Member, bool> matches)
    {
        var listed = _listed;
        return listed.FirstOrDefault(matches)
            ?? _announced.FirstOrDefault(
                m => matches(m) && listed.All(other => other.Node != m.Node && !other.IsWhere(m)));
    }

    private void Remember(Member peer) => _announced =
        [peer, .. _announced.Where(m => m.Node != peer.Node && !m.IsWhere(peer)).Take(MaxAnnounced - 1)];
}
