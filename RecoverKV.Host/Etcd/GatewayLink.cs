using System.Collections.Concurrent;
using RecoverKV.Actors;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Host.Etcd;

/// <summary>
/// Requests to the gateway of one run of this process's node, without a socket or any encoding. Thread-safe.
/// </summary>
internal sealed class GatewayLink
{
    private readonly ConcurrentDictionary<long, TaskCompletionSource<IClientMessage>> _pending = new();
    private readonly LocalConnection _connection;
    private long _lastId;

    public GatewayLink(RecoverKvNode node) => (Node, _connection) = (node, node.Connect(Received, static () => true));

    /// <summary>The node.</summary>
    public RecoverKvNode Node { get; }

    /// <summary>Sends a request, and returns its reply. Returns null if none arrives in time, which happens when the
    /// replica restarts.</summary>
    /// <param name="create">Creates the request with the given id.</param>
    /// <param name="timeout">How long to wait.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async Task<T?> AskAsync<T>(
        Func<long, IClientMessage> create, TimeSpan timeout, CancellationToken cancellation)
        where T : class, IClientMessage
    {
        var id = Interlocked.Increment(ref _lastId);
        // The reply arrives on the replica's executor, which must not run the caller's code.
        var reply = _pending[id] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            _connection.Send(create(id));
            return await reply.Task.WaitAsync(timeout, cancellation) as T;
        }
        catch (TimeoutException)
        {
            return null;
        }
        finally
        {
            _pending.TryRemove(id, out _);
        }
    }

    private void Received(IClientMessage message)
    {
        var id = message switch
        {
            ScanReply reply => reply.Id,
            NodeStatus status => status.Id,
            _ => 0,
        };
        if (_pending.TryGetValue(id, out var pending)) pending.TrySetResult(message);
    }
}
