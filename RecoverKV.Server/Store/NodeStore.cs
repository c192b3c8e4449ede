using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Client.Connection;
using RecoverKV.Client.Contracts;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Store;

/// <summary>How an endpoint in a node's process reaches the cluster: as a client of its own node. An instance follows
/// the node through its restarts within the process, and connects clients to its gateway directly.
/// Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and needs no disposal.")]
internal sealed class NodeStore(NodeSettings settings, NodeMetrics? metrics = null) : ILocalNode
{
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _standing = new();
    private volatile RecoverKvNode? _current;
    private volatile CancellationTokenSource _removed = new();

    /// <summary>The settings of the node.</summary>
    public NodeSettings Settings { get; } = settings;

    /// <summary>What the node and its fronts count.</summary>
    public NodeMetrics Metrics { get; } = metrics ?? new NodeMetrics();

    /// <summary>The memory that the calls of all fronts may hold.</summary>
    public CallBudget Budget { get; } = new(settings.Quota.Memory);

    /// <summary>The certificates of the node and all its fronts; null without TLS.</summary>
    /// <exception cref="InvalidSettingsException">A file is invalid when they are first needed.</exception>
    public NodeCredentials? Credentials => field ??= NodeCredentials.Of(Settings);

    /// <inheritdoc/>
    public ContactPoint Address { get; } = new(settings.Self.Host, settings.Self.Port);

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

    /// <summary>The contact points. The node tells its clients where the other nodes are.</summary>
    public static string[] Contact(NodeSettings settings) =>
        [string.Create(CultureInfo.InvariantCulture, $"{settings.Self.Host}:{settings.Self.Port}")];

    /// <summary>The node's certificate as a client certificate, or null without TLS.</summary>
    public static TlsOptions? Tls(NodeSettings settings) => settings.Tls.ForClient();

    /// <summary>The options of a front's client that acts for a principal, and reaches this node without a
    /// socket.</summary>
    public RecoverKvClientOptions ClientOptions(Principal principal) => new()
    {
        Tls = Tls(Settings),
        LocalNode = this,
        Delegation = new Delegation(principal, ClusterSecret.ForDelegation(Settings)),
    };

    /// <summary>The node has started, or has started again.</summary>
    public void Attach(RecoverKvNode node)
    {
        _current = node;
        node.MembershipChanged += _ => CheckStanding();
        CheckStanding();
        _started.TrySetResult();
    }

    /// <inheritdoc/>
    public Func<IClientMessage, bool> Connect(Principal principal, Action<IClientMessage> received, Action lost) =>
        new LocalLinks(this).Connect(principal, received, lost);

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
