using System.Collections.Concurrent;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>The connections of a client, one to each node. Nodes need none back: answers come over the connection that
/// asked. Thread-safe.</summary>
/// <param name="loop">Runs the connections and the three callbacks.</param>
/// <param name="tls">How they are encrypted; null: not at all.</param>
/// <param name="received">Called with each message and where it came from, one at a time. Only a local node's
/// replies to writes come on that node's thread, at any time.</param>
/// <param name="lost">Called when a connection broke, or could not be made; one at a time with the others.</param>
/// <param name="stillComing">Called now and then while a large message is on its way; likewise.</param>
internal sealed class NodeConnections(
    EventLoop loop, TlsOptions? tls, Action<IClientMessage, ContactPoint> received, Action<ContactPoint> lost,
    Action<ContactPoint> stillComing)
{
    // Watch events from the local node wait in the key history while the loop has this many of its messages.
    private const int MaxLocalMessages = 64;

    private readonly ConcurrentDictionary<(ContactPoint Node, Principal? For), NodeConnection> _connections = new();
    private volatile bool _closed;
    private (ContactPoint Address, Action<IClientMessage> Send)? _local;
    private int _localMessages;

    internal EventLoop Loop => loop;

    internal TlsOptions? Tls => tls;

    /// <inheritdoc cref="HandshakeRequest.Space"/>
    internal string Space { get; init; } = "";

    /// <summary>The credentials of a forwarder; null for other clients.</summary>
    internal Delegation? Forwarder { get; private set; }

    /// <summary>Why a node refused the forwarder's latest login; null if it did not.</summary>
    internal string? ForwarderFailure { get; set; }

    /// <summary>Limits how many connections for single principals are being opened, because each costs a TLS
    /// handshake.</summary>
    internal SemaphoreSlim Dialing => LazyInitializer.EnsureInitialized(ref field, static () => new SemaphoreSlim(8));

    /// <summary>Logs in on each new connection; null if the client has no credentials.</summary>
    internal ILogin? Login { get; init; }

    /// <summary>Called on the loop when a connection is replaced in order to log in again.</summary>
    internal Action<ContactPoint> Replaced { get; init; } = static _ => { };

    /// <summary>Called on the loop when a node without a replica of the key space names nodes that have one.</summary>
    internal Action<ContactPoint[]>? Redirected { get; init; }

    /// <summary>Monotonic milliseconds.</summary>
    internal static long Now => Uptime.Now;

    /// <summary>Makes the client the forwarder of this node, which it reaches without a socket. To be called before the
    /// first message.</summary>
    internal void Forward(ILocalNode node, Delegation credentials, Writes.WritePipeline writes)
    {
        Forwarder = credentials;
        _local = (node.Address, node.Connect(
            writes, message => ReceivedLocally(message, node.Address), () => loop.Post(() => lost(node.Address)),
            () => Volatile.Read(ref _localMessages) < MaxLocalMessages));
    }

    internal void Send(ContactPoint node, IClientMessage message)
    {
        // No request may get the rights of the forwarder's own login by mistake.
        if (Forwarder is not null && message is not (Forwarded or ForwardedWrites or ClusterViewRequest))
            message = new Forwarded(Principal.Anonymous, message);
        if (_local is var (address, send) && node == address) send(message);
        else Send(node, null, message);
    }

    /// <summary>Sends a forwarded request to a node that does not accept such, as one of 0.2.0, over a connection that
    /// logs in as its principal.</summary>
    internal void SendDirectly(ContactPoint node, Forwarded request) => Send(node, request.Principal, request.Message);

    /// <summary>Why this node could not be reached last; null if it could, or was not tried.</summary>
    internal string? Failure(ContactPoint node) => _connections.GetValueOrDefault((node, null))?.Failure;

    /// <summary>Sweeps the connections, and closes unused ones that are for a single principal or lead to none of the
    /// cluster's nodes.</summary>
    internal void Sweep(long now, Func<ContactPoint, bool> isInCluster)
    {
        foreach (var (key, connection) in _connections)
        {
            if ((key.For is null && isInCluster(key.Node)) || !connection.CloseIfUnused(now)) connection.Sweep(now);
            else _connections.TryRemove(KeyValuePair.Create(key, connection));
        }
    }

    /// <summary>Closes those that go elsewhere.</summary>
    internal void Keep(IReadOnlyCollection<ContactPoint> nodes)
    {
        foreach (var (key, connection) in _connections)
        {
            if (!nodes.Contains(key.Node) && _connections.TryRemove(KeyValuePair.Create(key, connection)))
                connection.Close();
        }
    }

    internal void Close()
    {
        _closed = true;
        foreach (var connection in _connections.Values) connection.Close();
    }

    internal void Received(IClientMessage message, ContactPoint from) => received(message, from);

    internal void StillComing(ContactPoint from) => stillComing(from);

    internal void Lost(ContactPoint node) => lost(node);

    private void Send(ContactPoint node, Principal? principal, IClientMessage message)
    {
        while (true)
        {
            var connection = _connections.GetOrAdd(
                (node, principal), static (key, owner) => new NodeConnection(owner, key.Node, key.For), this);
            // A connection that is added after Close would keep the loop running.
            if (_closed || connection.TrySend(message)) return;
            _connections.TryRemove(KeyValuePair.Create((node, principal), connection));
        }
    }

    private void ReceivedLocally(IClientMessage message, ContactPoint from)
    {
        // The write pipeline has its own lock, so its replies need not wait for the loop's thread to wake.
        if (message is Forwarded { Message: WriteReplies })
        {
            received(message, from);
            return;
        }

        Interlocked.Increment(ref _localMessages);
        loop.Post(() =>
        {
            Interlocked.Decrement(ref _localMessages);
            received(message, from);
        });
    }
}
