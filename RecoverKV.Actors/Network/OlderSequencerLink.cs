using RecoverKV.Actors.Configuration;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Threading;

namespace RecoverKV.Actors.Network;

/// <summary>R17: carries forwarded requests to a sequencer of 0.3.0, over a client connection that logs in as a node.
/// Its thread and its connections end when they are unused. Thread-safe.</summary>
internal sealed class OlderSequencerLink(NodeSettings settings, Action<IClientMessage> received)
{
    private readonly NodeConnections _connections = new(
        new EventLoop(), settings.Tls.ForClient(), (reply, _) => received(reply), static _ => { }, static _ => { })
    {
        Login = new DelegatedLogin(new Delegation(Principal.Node, ClusterSecret.ForDelegation(settings))),
        Space = settings.Space?.Name ?? "",
        IsFront = true,
    };

    // It asks for all results, because a connection without replies counts as broken.
    public void Send(NodeAddress to, IClientMessage request) => _connections.Send(
        new ContactPoint(to.Host, to.Port),
        request is ForwardedWrites writes ? writes with { AppliedBy = null } : request);

    public void Tick(bool awaitsReplies) => _connections.Sweep(NodeConnections.Now, _ => awaitsReplies);

    public void Close() => _connections.Close();
}
