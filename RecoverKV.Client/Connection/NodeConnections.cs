using System.Collections.Concurrent;
using RecoverKV.Client.Contracts;
using RecoverKV.Client.Network;
using RecoverKV.Client.Threading;

namespace RecoverKV.Client.Connection;

/// <summary>The connections of a client, one to each node. Nodes need none back: answers come over the connection that
/// asked. Thread-safe.</summary>
/// <param name="loop">Runs the connections and the three callbacks.</param>
/// <param name="tls">How they are encrypted; null: not at all.</param>
/// <param name="received">Called with each message and where it came from, one at a time.</param>
/// <param name="lost">Called when a connection broke, or could not be made; one at a time with the others.</param>
/// <param name="stillComing">Called now and then while a large message is on its way; likewise.</param>
internal sealed class NodeConnections(
    EventLoop loop, TlsOptions? tls, Action<IClientMessage, ContactPoint> received, Action<ContactPoint> lost,
    Action<ContactPoint> stillComing)
{
    private readonly ConcurrentDictionary<ContactPoint, NodeConnection> _connections = new();
    private volatile bool _closed;

    internal EventLoop Loop => loop;

    internal TlsOptions? Tls => tls;

    /// <inheritdoc cref="HandshakeRequest.Space"/>
    internal string Space { get; init; } = "";

    /// <inheritdoc cref="RecoverKvClientOptions.OwnNode"/>
    internal IOwnNode? OwnNode { get; init; }

    /// <summary>Logs in on each new connection; null if the client has no credentials.</summary>
    internal ILogin? Login { get; init; }

    /// <summary>Called on the loop when a connection is replaced in order to log in again.</summary>
    internal Action<ContactPoint> Replaced { get; init; } = static _ => { };

    /// <summary>Called on the loop when a node without a replica of the key space names nodes that have one.</summary>
    internal Action<ContactPoint[]>? Redirected { get; init; }

    /// <summary>Monotonic milliseconds.</summary>
    internal static long Now => Uptime.Now;

    internal void Send(ContactPoint node, IClientMessage message)
    {
        while (true)
        {
            var connection = _connections.GetOrAdd(node, static (node, owner) => new NodeConnection(owner, node), this);
            // A connection that is added after Close would keep the loop running.
            if (_closed || connection.TrySend(message)) return;
            _connections.TryRemove(KeyValuePair.Create(node, connection));
        }
    }

    /// <summary>Why this node could not be reached last; null if it could, or was not tried.</summary>
    internal string? Failure(ContactPoint node) => _connections.GetValueOrDefault(node)?.Failure;

    /// <summary>Sweeps the connections, and closes unused ones that lead to none of the cluster's nodes.</summary>
    internal void Sweep(long now, Func<ContactPoint, bool> isInCluster)
    {
        foreach (var (node, connection) in _connections)
        {
            if (isInCluster(node) || !connection.CloseIfUnused(now)) connection.Sweep(now);
            else _connections.TryRemove(KeyValuePair.Create(node, connection));
        }
    }

    /// <summary>Closes those that go elsewhere.</summary>
    internal void Keep(IReadOnlyCollection<ContactPoint> nodes)
    {
        foreach (var (node, connection) in _connections)
        {
            if (!nodes.Contains(node) && _connections.TryRemove(KeyValuePair.Create(node, connection)))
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
}
