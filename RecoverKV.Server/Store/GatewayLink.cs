using System.Collections.Concurrent;
using RecoverKV.Actors;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Replica;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Store;

/// <summary>Requests to the gateway of this process's node, without a socket or any encoding. A request returns null if
/// the node is not running, or does not reply within <see cref="Timeout"/>, which happens when its replica
/// restarts. Thread-safe.</summary>
internal sealed class GatewayLink : IDisposable
{
    /// <summary>For how long a request waits for its reply.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    // A transaction may compare all keys.
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<long, Pending> _pending = new();
    private readonly NodeStore _own;

    // One timer for all requests, because a timer for each would cost more than a read.
    // It runs only while there are any.
    private readonly Timer _sweeps;
    private bool _isSweeping;
    private volatile Run? _run;
    private long _lastId;

    public GatewayLink(NodeStore own) => (_own, _sweeps) = (own, new(_ => Sweep()));

    private sealed record Run(RecoverKvNode Node, LocalConnection Connection);

    // The reply arrives on the replica's executor, which must not run the caller's code.
    private sealed class Pending(TimeSpan timeout) : TaskCompletionSource<IClientMessage?>(
        TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Deadline { get; } = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
    }

    private LocalConnection? Connection => _own.Current is not { } node ? null
        : _run is { } run && run.Node == node ? run.Connection
        : (_run = new Run(node, node.Connect(Principal.Node, Received, static () => true))).Connection;

    public async ValueTask<ScanReply?> ScanAsync(Principal principal, ScanRequest request)
    {
        var id = Interlocked.Increment(ref _lastId);
        return await AskAsync(id, new Forwarded(principal, request with { Id = id })) as ScanReply;
    }

    public async ValueTask<AccessReply?> AskAsync(Principal principal, AccessRequest request)
    {
        var id = Interlocked.Increment(ref _lastId);
        return await AskAsync(id, new Forwarded(principal, request with { Id = id })) as AccessReply;
    }

    public async ValueTask<WriteAnswer?> AskAsync(Principal principal, TransactionQuery query)
    {
        var id = Interlocked.Increment(ref _lastId);
        var reply = AskAsync(id, new Forwarded(principal, query with { Id = id }), TransactionTimeout);
        return (await reply.WaitAsync(query.Cancellation) as TransactionReply)?.Answer;
    }

    public async ValueTask<NodeStatus?> StatusAsync()
    {
        var id = Interlocked.Increment(ref _lastId);
        return await AskAsync(id, new NodeStatusRequest(id)) as NodeStatus;
    }

    /// <summary>Makes the replica write a checkpoint, and waits for it.</summary>
    public async Task<AdminReply?> CheckpointAsync()
    {
        var id = Interlocked.Increment(ref _lastId);
        return await AskAsync(id, new CheckpointNode(id), TimeSpan.FromMinutes(10)) as AdminReply;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _sweeps.Dispose();
        foreach (var (id, _) in _pending) Complete(id, null);
    }

    private Task<IClientMessage?> AskAsync(long id, IClientMessage request, TimeSpan? timeout = null)
    {
        if (Connection is not { } connection) return Task.FromResult<IClientMessage?>(null);
        var reply = _pending[id] = new Pending(timeout ?? Timeout);
        connection.SendInline(request);
        if (!reply.Task.IsCompleted) SweepSoon();
        return reply.Task;
    }

    private void Received(IClientMessage message)
    {
        if (message is Forwarded forwarded) message = forwarded.Message;
        if (message is ScanReply page) Complete(page.Id, page);
        else if (message is NodeStatus status) Complete(status.Id, status);
        else if (message is AccessReply reply) Complete(reply.Id, reply);
        else if (message is TransactionReply result) Complete(result.Id, result);
        else if (message is AdminReply done) Complete(done.Id, done);
    }

    private void Complete(long id, IClientMessage? reply)
    {
        if (_pending.TryRemove(id, out var pending)) pending.SetResult(reply);
    }

    private void Sweep()
    {
        foreach (var (id, pending) in _pending)
            if (pending.Deadline <= Environment.TickCount64) Complete(id, null);
        Interlocked.Exchange(ref _isSweeping, false);
        if (!_pending.IsEmpty) SweepSoon();
    }

    private void SweepSoon()
    {
        if (!Volatile.Read(ref _isSweeping) && !Interlocked.Exchange(ref _isSweeping, true))
            _sweeps.Change(SweepInterval, System.Threading.Timeout.InfiniteTimeSpan);
    }
}
