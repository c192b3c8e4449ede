using System.Collections.Concurrent;
using RecoverKV.Actors;
using RecoverKV.Actors.Gateway;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Server.Store;

/// <summary>Requests to the gateway of this process's node, without a socket or any encoding. A request returns null if
/// the node is not running, or does not reply within <see cref="Timeout"/>, which happens when its replica
/// restarts. Thread-safe.</summary>
internal sealed class GatewayLink : IDisposable
{
    /// <summary>For how long a request waits for its reply.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<long, Pending> _pending = new();
    private readonly NodeStore _own;
    private readonly Principal _principal;

    // One timer for all requests, because a timer for each would cost more than a read.
    // It runs only while there are any.
    private readonly Timer _sweeps;
    private bool _isSweeping;
    private volatile Run? _run;
    private long _lastId;

    /// <param name="own">The node.</param>
    /// <param name="principal">For whom it asks; anonymous by default.</param>
    public GatewayLink(NodeStore own, Principal? principal = null) =>
        (_own, _principal, _sweeps) = (own, principal ?? Principal.Anonymous, new(_ => Sweep()));

    private sealed record Run(RecoverKvNode Node, LocalConnection Connection);

    // The reply arrives on the replica's executor, which must not run the caller's code.
    private sealed class Pending() : TaskCompletionSource<IClientMessage?>(
        TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Deadline { get; } = Environment.TickCount64 + (long)Timeout.TotalMilliseconds;
    }

    private LocalConnection? Connection => _own.Current is not { } node ? null
        : _run is { } run && run.Node == node ? run.Connection
        : (_run = new Run(node, node.Connect(_principal, Received, static () => true))).Connection;

    public async ValueTask<ScanReply?> ScanAsync(ScanRequest request)
    {
        var id = Interlocked.Increment(ref _lastId);
        return await AskAsync(id, request with { Id = id }) as ScanReply;
    }

    public async ValueTask<AccessReply?> AskAsync(AccessRequest request)
    {
        var id = Interlocked.Increment(ref _lastId);
        return await AskAsync(id, request with { Id = id }) as AccessReply;
    }

    public async ValueTask<NodeStatus?> StatusAsync()
    {
        var id = Interlocked.Increment(ref _lastId);
        return await AskAsync(id, new NodeStatusRequest(id)) as NodeStatus;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _sweeps.Dispose();
        foreach (var (id, _) in _pending) Complete(id, null);
    }

    private Task<IClientMessage?> AskAsync(long id, IClientMessage request)
    {
        if (Connection is not { } connection) return Task.FromResult<IClientMessage?>(null);
        var reply = _pending[id] = new Pending();
        connection.SendInline(request);
        if (!reply.Task.IsCompleted) SweepSoon();
        return reply.Task;
    }

    private void Received(IClientMessage message)
    {
        if (message is ScanReply page) Complete(page.Id, page);
        else if (message is NodeStatus status) Complete(status.Id, status);
        else if (message is AccessReply reply) Complete(reply.Id, reply);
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
