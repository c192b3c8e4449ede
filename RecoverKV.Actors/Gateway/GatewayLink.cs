using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Requests;
using RecoverKV.Client.Contracts;

namespace RecoverKV.Actors.Gateway;

/// <summary>A node's requests to its own gateway, without a socket or any encoding. A request returns null if the node
/// is not running, or does not reply within <see cref="Timeout"/>, which happens when its replica restarts. An idle
/// node handles it on the caller's thread, so the caller must hold no lock. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The timer runs only while requests are pending.")]
internal sealed class GatewayLink : IExtension
{
    /// <summary>For how long a request waits for its reply.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>The same for the node's own questions, which their callers repeat or can do without.</summary>
    public static readonly TimeSpan BriefTimeout = TimeSpan.FromSeconds(2);

    // A transaction may compare all keys.
    private static readonly TimeSpan TransactionTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);
    private const int MaxPolls = 250;

    private readonly ConcurrentDictionary<long, Pending> _pending = new();
    private readonly ExtendedActorSystem? _system;

    // One timer for all requests, because a timer for each would cost more than a read.
    private readonly Timer _sweeps;
    private bool _isSweeping;
    private long _lastId;

    private GatewayLink(ExtendedActorSystem? system) => (_system, _sweeps) = (system, new(_ => Sweep()));

    private sealed class Provider : ExtensionIdProvider<GatewayLink>
    {
        public override GatewayLink CreateExtension(ExtendedActorSystem system) => new(system);
    }

    // The reply arrives on the replica's executor, which must not run the caller's code.
    private sealed class Pending(TimeSpan timeout) : TaskCompletionSource<IClientMessage?>(
        TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Deadline { get; } = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
    }

    /// <summary>That of a node that has not started.</summary>
    public static GatewayLink None { get; } = new(null);

    private bool IsRunning => _system is { WhenTerminated.IsCompleted: false };

    private LocalConnection? Connection => !IsRunning ? null
        : field ??= ListenerContext.Of(_system!)?.Gateway is { IsCompletedSuccessfully: true, Result: var gateway }
            ? new LocalConnection(_system!, gateway, Principal.Node, Received, static () => true)
            : null;

    /// <summary>That of the node that an actor system belongs to.</summary>
    public static GatewayLink Of(ActorSystem system) => (GatewayLink)system.RegisterExtension(new Provider());

    public ValueTask<ScanReply?> ScanAsync(Principal principal, ScanRequest request) =>
        AskAsync<ScanReply>(id => new Forwarded(principal, request with { Id = id }));

    public ValueTask<AccessReply?> AskAsync(Principal principal, AccessRequest request, TimeSpan? timeout = null) =>
        AskAsync<AccessReply>(id => new Forwarded(principal, request with { Id = id }), timeout);

    public async ValueTask<WriteAnswer?> AskAsync(Principal principal, TransactionQuery query) =>
        (await AskAsync<TransactionReply>(
            id => new Forwarded(principal, query with { Id = id }), TransactionTimeout, query.Cancellation)
            .ConfigureAwait(false))?.Answer;

    public ValueTask<MembershipReply?> AskAsync(MembershipRequest request, CancellationToken stop) =>
        AskAsync<MembershipReply>(id => request with { Id = id }, BriefTimeout, stop);

    /// <summary>Repeats a membership request for a few seconds while it is pending.</summary>
    public async Task<MembershipReply?> SendAsync(MembershipRequest request, CancellationToken stop)
    {
        for (var polls = 0; ; polls++)
        {
            var reply = await AskAsync(request, stop).ConfigureAwait(false);
            if (reply?.Status != MembershipStatus.Pending || polls == MaxPolls) return reply;
            await Task.Delay(Poll, stop).ConfigureAwait(false);
        }
    }

    public ValueTask<ClusterView?> ViewAsync(CancellationToken stop) =>
        AskAsync<ClusterView>(static id => new ClusterViewRequest(id), BriefTimeout, stop);

    public ValueTask<NodeStatus?> StatusAsync() => AskAsync<NodeStatus>(static id => new NodeStatusRequest(id));

    /// <summary>Makes the replica write a checkpoint, and waits for it.</summary>
    public ValueTask<AdminReply?> CheckpointAsync(CancellationToken stop) =>
        AskAsync<AdminReply>(static id => new CheckpointNode(id), TimeSpan.FromMinutes(10), stop);

    private async ValueTask<T?> AskAsync<T>(
        Func<long, IClientMessage> request, TimeSpan? timeout = null, CancellationToken cancellation = default)
        where T : class
    {
        if (Connection is not { } connection) return null;
        var id = Interlocked.Increment(ref _lastId);
        var reply = _pending[id] = new Pending(timeout ?? Timeout);
        connection.SendInline(request(id));
        if (!reply.Task.IsCompleted) SweepSoon();
        return await reply.Task.WaitAsync(cancellation).ConfigureAwait(false) as T;
    }

    private void Received(IClientMessage message)
    {
        if (message is Forwarded forwarded) message = forwarded.Message;
        if (message is IReply reply) Complete(reply.Id, reply);
        else if (message is ClusterView view) Complete(view.Id, view);
    }

    private void Complete(long id, IClientMessage? reply)
    {
        if (_pending.TryRemove(id, out var pending)) pending.SetResult(reply);
    }

    private void Sweep()
    {
        foreach (var (id, pending) in _pending)
            if (pending.Deadline <= Environment.TickCount64 || !IsRunning) Complete(id, null);
        Interlocked.Exchange(ref _isSweeping, false);
        if (!_pending.IsEmpty) SweepSoon();
    }

    private void SweepSoon()
    {
        if (!Volatile.Read(ref _isSweeping) && !Interlocked.Exchange(ref _isSweeping, true))
            _sweeps.Change(SweepInterval, System.Threading.Timeout.InfiniteTimeSpan);
    }
}
