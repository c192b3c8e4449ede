using System.Diagnostics.CodeAnalysis;
using RecoverKV.Actors;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Store;

/// <summary>Connects native clients to the gateway of this process's node. The node refers to those clients until
/// <see cref="Close"/>. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and needs no disposal.")]
internal sealed class LocalLinks(NodeStore own) : ILocalNode
{
    private readonly CancellationTokenSource _closed = new();

    /// <inheritdoc/>
    public ContactPoint Address => own.Address;

    /// <inheritdoc/>
    public Func<IClientMessage, bool> Connect(Principal principal, Action<IClientMessage> received, Action lost)
    {
        // The node remembers a connection for a while after its last request, but need not keep the client.
        _closed.Token.Register(() => (received, lost) = (static _ => { }, static () => { }));
        return new Link(own, principal, message => received(message), () => lost(), _closed.Token).TrySend;
    }

    /// <summary>Disconnects the clients.</summary>
    public void Close() => _closed.Cancel();

    /// <summary>One client's connection to whichever run of the node is current.</summary>
    private sealed class Link(
        NodeStore own, Principal principal, Action<IClientMessage> received, Action lost, CancellationToken closed)
    {
        private readonly Lock _gate = new();
        private (RecoverKvNode? Node, LocalConnection Connection) _latest;
        private CancellationTokenRegistration _unsubscribe;

        public bool TrySend(IClientMessage message)
        {
            if (own.Current is not { Completion.IsCompleted: false } node) return false;
            // The replica keeps a write, so it gets the encoded copy and none of the caller's memory.
            if (message is WriteBatch(var requests, var cluster))
                message = new WriteBatch([.. requests.Select(r => WriteRequestCodec.Decode(r.Encoded))], cluster);
            ConnectionTo(node).Send(message);
            return true;
        }

        private LocalConnection ConnectionTo(RecoverKvNode node)
        {
            lock (_gate) return _latest.Node == node ? _latest.Connection : Connect(node);
        }

        private LocalConnection Connect(RecoverKvNode node)
        {
            _latest = (node, node.Connect(principal, received, static () => true));
            node.MembershipChanged += Changed;
            _unsubscribe.Unregister();
            _unsubscribe = closed.Register(() => node.MembershipChanged -= Changed);
            _ = node.Completion.ContinueWith(_ => lost(), closed, TaskContinuationOptions.None, TaskScheduler.Default);
            return _latest.Connection;
        }

        private void Changed(ClusterView view) => received(view);
    }
}
