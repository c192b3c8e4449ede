using Akka.Actor;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol;
using RecoverKV.Actors.Serialization;

namespace RecoverKV.Actors.Replica;

/// <summary>
/// The other replicas, at the addresses in the node's <see cref="PeerDirectory"/>: elections and appends never wait for
/// Akka.Cluster to see a node. Links can be cut for tests. Used by one actor.
/// </summary>
internal sealed class PeerLinks(ExtendedActorSystem system, NodeSettings settings)
{
    private readonly PeerDirectory _directory = ListenerContext.Of(system)?.Peers ?? new(settings.Members);
    private readonly Dictionary<NodeId, IActorRef> _resolved = [];
    private readonly Action<PeerEnvelope>? _send = NodeHost.Of(system).Runtime.Send;
    private readonly ListenerContext? _context = ListenerContext.Of(system);
    private int _version;
    private TimeSpan _connectAt;

    /// <summary>For tests: the only nodes that can be reached; null means all.</summary>
    public sealed record Restriction(IReadOnlyCollection<NodeId>? Reachable);

    /// <summary>The restriction in effect.</summary>
    public Restriction Restricted { get; private set; } = new(Reachable: null);

    /// <summary>Replaces the restriction.</summary>
    public void Restrict(Restriction restriction) => Restricted = restriction;

    /// <summary>Whether the link to a node is not cut.</summary>
    public bool IsOpen(NodeId peer) => Restricted.Reachable?.Contains(peer) != false;

    /// <summary>R15: takes the addresses of the nodes from a roster. An address that a member shares with its
    /// replacement leads to the replacement. The configured addresses stay while those of a restored cluster do not
    /// apply.</summary>
    public void Follow(Roster roster)
    {
        var options = settings.ProtocolOptions(Guid.Empty, 1, 0);
        if (roster.YieldsTo(options) || roster.CompletedBy(options) is null) return;
        var reached = roster.Nodes.Where(node => !node.IsUnnamed
            && !roster.Nodes.Any(other => other.Replaces == node.Node && other.IsAt(node.Address)));
        _directory.UseRecorded([.. reached.Select(NodeReport.MemberOf).OfType<Member>()]);
    }

    /// <summary>Sends a message, unless the link is cut or the address is not known.</summary>
    public void Send(PeerEnvelope envelope)
    {
        var peer = envelope.Header.To;
        if (!IsOpen(peer)) return;
        if (_send is not null) _send(envelope);
        else To(peer)?.Tell(envelope, ActorRefs.NoSender);
    }

    /// <summary>Connects a member to the others that seem to be alive, so that no election waits for a handshake.
    /// Akka.Remote connects only for a message, so they get one that a replica ignores.</summary>
    public void Connect(ReplicaCore core, TimeSpan now)
    {
        if (_send is not null || _context is null || now < _connectAt) return;
        _connectAt = now + core.Options.HeartbeatInterval;
        if (!core.View.HasMember(core.Options.Self)) return;
        foreach (var member in core.View.Members)
        {
            if (member == core.Options.Self) continue;
            var (outgoing, incoming) = _context.LinksWith(member.Node.Name);
            if (outgoing || !(incoming || core.View.IsInSync(member))) continue;
            var ignored = new ProbeReply(Epoch.Zero, 0);
            Send(new PeerEnvelope(core.HeaderTo(member.Node), ignored));
        }
    }

    /// <summary>The replica that Akka.Remote reaches on a node; null if its address is not known.</summary>
    public IActorRef? To(NodeId peer)
    {
        if (_directory.Version is var version && version != _version)
        {
            _version = version;
            _resolved.Clear();
        }

        if (_resolved.TryGetValue(peer, out var replica)) return replica;
        if (_directory.Find(peer.Name) is not { } member || member.IsWhere(settings.Self)) return null;
        // All nodes speak the same protocol, which Akka's settings (TLS, adapters) make part of the address.
        var address = Address.Parse(member.Address).WithProtocol(system.Provider.DefaultAddress.Protocol);
        return _resolved[peer] = system.Provider.ResolveActorRef(address + ReplicaActor.Path);
    }
}
