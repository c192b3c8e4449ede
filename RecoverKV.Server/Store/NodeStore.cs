using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Replica;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Store;

/// <summary>
/// The one object that every front calls, with its client's principal. Reads go to this node's replica through
/// <see cref="Gateway"/>. Whatever needs the sequencer goes through the node's one forwarder, which batches the writes
/// of all principals. An instance follows the node through its restarts within the process. Thread-safe.
/// </summary>
internal sealed class NodeStore(NodeSettings settings, NodeMetrics? metrics = null) : IAsyncDisposable
{
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _standing = new();
    private readonly Lock _forwarding = new();
    private volatile ClientSource? _forwarder;
    private bool _isDisposed;
    private volatile RecoverKvNode? _current;
    private volatile CancellationTokenSource _removed = new();

    /// <summary>The settings of the node.</summary>
    public NodeSettings Settings { get; } = settings;

    /// <summary>What the node and its fronts count.</summary>
    public NodeMetrics Metrics { get; } = metrics ?? new NodeMetrics();

    /// <summary>How long those requests have taken of late.</summary>
    public RecentLatency Latency { get; } = new(TimeProvider.System);

    /// <summary>The memory that the calls of all fronts may hold.</summary>
    public CallBudget Budget { get; } = new(settings.Memory);

    /// <summary>The certificates of the node and all its fronts; null without TLS.</summary>
    /// <exception cref="InvalidSettingsException">A file is invalid when they are first needed.</exception>
    public NodeCredentials? Credentials => field ??= NodeCredentials.Of(Settings);

    /// <summary>Sends requests to this node's replica.</summary>
    public GatewayLink Gateway => LazyInitializer.EnsureInitialized(ref field, () => new GatewayLink(this));

    /// <summary>How far this node's replica is; null before the first run.</summary>
    public ReplicaProgress? Progress => _current?.Progress;

    /// <summary>The latest run of the node; null before the first.</summary>
    public RecoverKvNode? Current => _current;

    /// <inheritdoc cref="RecoverKvNode.View"/>
    public ClusterView? View => _current?.View;

    /// <summary>Cancelled when the node is removed from its cluster. A node that is added again has a new
    /// token.</summary>
    public CancellationToken Removed => _removed.Token;

    /// <summary>Whether the node has started, and has not ended since.</summary>
    public bool IsRunning => _current is { Completion.IsCompleted: false };

    /// <summary>Completes with the first run.</summary>
    public Task Started => _started.Task;

    // It has a thread, so it starts with its first use.
    private ClientSource Forwarder => _forwarder ?? StartForwarder();

    /// <summary>The forwarder, acting for a principal.</summary>
    /// <exception cref="NotDoneException">The node has not started in time.</exception>
    /// <exception cref="ObjectDisposedException">The server is stopping.</exception>
    public async ValueTask<RecoverKvClient> ClientAsync(Principal principal, CancellationToken cancellation) =>
        (await Forwarder.GetAsync(cancellation)).ActingFor(principal);

    /// <summary>The same with other options of calls, such as their deadline. It needs no disposal.</summary>
    public ClientSource ClientOf(Principal principal, RecoverKvClientOptions options) =>
        new(async () => (await Forwarder.Current).ActingFor(principal, options), options);

    /// <summary>The node has started, or has started again.</summary>
    public void Attach(RecoverKvNode node)
    {
        _current = node;
        node.MembershipChanged += _ => CheckStanding();
        CheckStanding();
        _started.TrySetResult();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        lock (_forwarding) _isDisposed = true;
        Gateway.Dispose();
        if (Interlocked.Exchange(ref _forwarder, null) is { } forwarder) await forwarder.DisposeAsync();
    }

    private ClientSource StartForwarder()
    {
        lock (_forwarding)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            // The forwarder must not keep the context of the call that happens to start it.
            using (ExecutionContext.SuppressFlow())
                return _forwarder ??= new LocalLink(Settings, () => _current).StartForwarder();
        }
    }

    private void CheckStanding()
    {
        lock (_standing)
        {
            if (View is not { } view) return;
            // Asynchronously, because this runs on the replica's executor.
            if (view.AllNodes.All(node => node.Node != Settings.Self.Node.Name)) _ = _removed.CancelAsync();
            else if (_removed.IsCancellationRequested) _removed = new CancellationTokenSource();
        }
    }
}
