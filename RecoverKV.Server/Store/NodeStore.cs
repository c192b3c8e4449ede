using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Gateway;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Protocol.Forwards;
using RecoverKV.Actors.Replica;
using RecoverKV.Client;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Store;

/// <summary>
/// The one object that every front calls, with its client's principal. Reads go to this node's replica through
/// <see cref="Gateway"/>. Writes and keep-alives go through that replica's forwarding. What else may need another
/// node goes through a client. An instance follows the node through its restarts within the process. Thread-safe.
/// </summary>
/// <remarks>
/// A put of etcd's API at a follower: <c>KvService</c> checks it, and <c>NodeWriter</c> gives it to the replica, whose
/// <c>Forwarding</c> numbers it and sends it to the sequencer. Once it is committed, the follower checks the permission
/// and applies it, and <c>KvService</c> responds. The other fronts take whichever result comes first: that of this
/// replica, or that of the sequencer.
/// </remarks>
internal sealed class NodeStore(NodeSettings settings, NodeMetrics? metrics = null) : IAsyncDisposable
{
    public const string ShuttingDown = "this node is shutting down; use another one";

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _standing = new();
    private readonly CancellationTokenSource _superseded = new();
    private bool _isDisposed;
    private volatile RecoverKvNode? _current;
    private volatile CancellationTokenSource _removed = new();

    /// <summary>The settings of the node.</summary>
    public NodeSettings Settings { get; } = settings;

    /// <summary>Ends the server, because one of its fronts cannot go on.</summary>
    public Action<NodeFailedException> Fail { get; init; } = static _ => { };

    /// <summary>What the node and its fronts count.</summary>
    public NodeMetrics Metrics { get; } = metrics ?? new NodeMetrics();

    /// <summary>How long those requests have taken of late.</summary>
    public RecentLatency Latency { get; } = new(TimeProvider.System);

    /// <summary>The memory that the calls of all fronts may hold.</summary>
    public CallBudget Budget { get; } = new(settings.Memory);

    /// <summary>The certificates of the node and its fronts; null without TLS.</summary>
    /// <exception cref="InvalidSettingsException">A file is invalid when they are first needed.</exception>
    public NodeCredentials? Credentials => field ??= NodeCredentials.Of(Settings);

    /// <summary>Those of etcd's port, if it has its own.</summary>
    /// <exception cref="InvalidSettingsException">A file is invalid when they are first needed.</exception>
    public NodeCredentials? EtcdCredentials => field ??=
        Settings.Etcd is { Enabled: true, OwnTls: { } own } ? new NodeCredentials(own, Settings.Self.Node.Name) : null;

    /// <summary>Sends requests to this node's replica.</summary>
    public GatewayLink Gateway => _current?.Gateway ?? GatewayLink.None;

    /// <summary>How far this node's replica is; null before the first run.</summary>
    public ReplicaProgress? Progress => _current?.Progress;

    /// <summary>The latest run of the node; null before the first.</summary>
    public RecoverKvNode? Current => _current;

    /// <inheritdoc cref="RecoverKvNode.View"/>
    public ClusterView? View => _current?.View;

    /// <summary>Cancelled when the node is removed from its cluster. A node that is added again has a new
    /// token.</summary>
    public CancellationToken Removed => _removed.Token;

    /// <summary>Cancelled when the node has given way to the cluster that lists it.</summary>
    public CancellationToken Superseded => _superseded.Token;

    /// <summary>Whether the node has started, and has not ended since.</summary>
    public bool IsRunning => _current is { Completion.IsCompleted: false };

    /// <summary>Whether the node sends its clients to others, because it is about to stop.</summary>
    public bool IsDraining { get; set; }

    /// <summary>Whether the replica has yet to serve for the first time, while others may.</summary>
    public bool IsArriving => Progress is null or { HasServed: false, CutOff.IsCancellationRequested: false }
        && !IsOutside && View?.Learners.Any(node => node.Node == Settings.Self.Node.Name && !node.IsObserver) != true;

    /// <summary>Completes with the first run.</summary>
    public Task Started => _started.Task;

    /// <summary>Whether this node has no replica to forward for it, because it has been removed or not added.</summary>
    public bool IsOutside => Removed.IsCancellationRequested || Settings.Pool.IsJoining && View is { Epoch: 0 };

    /// <summary>Cancelled when a member has lost its cluster, which ends the watches of its fronts.</summary>
    public CancellationToken CutOff => IsOutside ? default : Progress?.CutOff ?? default;

    /// <summary>The client for requests that need no rights, such as the status of other nodes.</summary>
    public ClientSource Anonymous =>
        LazyInitializer.EnsureInitialized(ref field, () => ClientOf(Principal.Anonymous, new()));

    /// <summary>Writes for a principal.</summary>
    public NodeWriter WriterOf(Principal principal, WritePromise promise = WritePromise.None) =>
        new(() => _current, principal, promise);

    /// <summary>A new client for a principal. The caller disposes of it.</summary>
    public Task<RecoverKvClient> ConnectAsync(
        Principal principal, CancellationToken cancellation, RecoverKvClientOptions? options = null) =>
        RecoverKvClient.ConnectAsync([Settings.Self.Endpoint], OptionsOf(principal, options ?? new()), cancellation);

    /// <summary>The same for as long as a front runs. It connects at its first use.</summary>
    public ClientSource ClientOf(Principal principal, RecoverKvClientOptions options) =>
        new([Settings.Self.Endpoint], OptionsOf(principal, options), followsNewCluster: true);

    /// <summary>The same for any key space, of which this node need not have a replica.</summary>
    /// <param name="principal">For whom the client acts.</param>
    /// <param name="options">Names the space.</param>
    /// <param name="followsNewCluster">Whether the client stays with the name when its store is replaced.</param>
    /// <param name="locate">Finds the space for each new link.</param>
    public ClientSource ClientOf(
        Principal principal, RecoverKvClientOptions options, bool followsNewCluster, Func<OwnNode.Route> locate) =>
        new([Settings.Self.Endpoint], OptionsOf(principal, options, locate), followsNewCluster);

    /// <summary>The node has started, or has started again.</summary>
    public void Attach(RecoverKvNode node)
    {
        _current = node;
        if (node.IsSuperseded) _ = _superseded.CancelAsync();
        node.MembershipChanged += _ => CheckStanding();
        CheckStanding();
        _started.TrySetResult();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (!Interlocked.Exchange(ref _isDisposed, true)) await Anonymous.DisposeAsync();
    }

    // TLS and the delegation are for the other nodes.
    private RecoverKvClientOptions OptionsOf(
        Principal principal, RecoverKvClientOptions options, Func<OwnNode.Route>? locate = null) => options with
        {
            Tls = Settings.Tls.ForClient(),
            Space = options.Space ?? Settings.Space.Name,
            Delegation = new Delegation(principal, ClusterSecret.ForDelegation(Settings)),
            OwnNode = new OwnNode(
                new(Settings.Self.Host, Settings.Self.Port), principal, locate ?? (() => new(_current))),
        };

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
