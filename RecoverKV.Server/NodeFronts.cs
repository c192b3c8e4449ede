using System.Diagnostics.Metrics;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Actors.Storage;
using RecoverKV.Client.Network;
using RecoverKV.Server.ActorApi;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Etcd.Metrics;
using RecoverKV.Server.Http;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Original;
using RecoverKV.Server.Spaces;
using RecoverKV.Server.Spaces.Fronts;
using RecoverKV.Server.Store;

namespace RecoverKV.Server;

/// <summary>The fronts that a node's settings enable, with their store, the watcher of the certificate files, the
/// export of metrics and the key spaces. They outlive restarts of the node.</summary>
/// <remarks>Each front starts in a method of its own, so that a node loads only the libraries of the fronts that it
/// has.</remarks>
internal sealed class NodeFronts : IAsyncDisposable
{
    private readonly Stack<IAsyncDisposable> _running = [];

    // The ports whose clients go to other nodes when they close.
    private readonly List<IAsyncDisposable> _balanced = [];
    private readonly TaskCompletionSource _disposed = new();
    private readonly NodeSettings _settings;
    private readonly NodeLogger _log;
    private readonly Meter? _meter;
    private MetricsExport? _export;

    public NodeFronts(NodeSettings settings, NodeLogger log, Action<NodeFailedException> fail)
    {
        (_settings, _log) = (settings, log);
        if (settings.Http.Enabled || settings.Etcd.Enabled || settings.Otlp.Endpoint is not null)
            _meter = new Meter(MetricsExport.MeterName);
        Store = new NodeStore(settings, new NodeMetrics(_meter)) { Fail = fail };
    }

    /// <summary>Whether the node has a process of its own. An application that embeds one may connect as soon as the
    /// start has returned.</summary>
    public bool IsProgram { get; init; }

    /// <summary>How the fronts reach the cluster.</summary>
    public NodeStore Store { get; }

    /// <summary>The key spaces, from the start on.</summary>
    public KeySpaces Spaces { get; private set; } = null!;

    public string? GrpcUrl { get; private set; }

    public string? ActorPath { get; private set; }

    public ActorEndpoint? ActorApi { get; private set; }

    public string? EtcdUrl { get; private set; }

    public string? HttpUrl { get; private set; }

    /// <summary>Each front that listens, with its address.</summary>
    public IReadOnlyList<string> Addresses =>
    [
        .. new[] { ("actors", ActorPath), ("etcd's API", EtcdUrl), ("HTTP", HttpUrl), ("gRPC", GrpcUrl) }
            .Where(front => front.Item2 is not null).Select(front => $"{front.Item1} at {front.Item2}"),
    ];

    /// <summary>The console's URL for the pages of other nodes. A loopback address would lead them astray, unless the
    /// whole cluster is on one machine.</summary>
    public string? ConsoleUrl => HttpUrl is null || _settings.Http.Console == ConsoleAccess.Off
        || Hosts.IsLoopback(_settings.Http.Host) && !Hosts.IsLoopback(_settings.Self.Host) ? null : $"{HttpUrl}/";

    /// <summary>The address of the store actor for the clients of other nodes, by the same rule.</summary>
    public string? AdvertisedActorPath =>
        Hosts.IsLoopback(_settings.ActorApi.PublicHost) && !Hosts.IsLoopback(_settings.Self.Host) ? null : ActorPath;

    /// <summary>Starts to listen. The caller disposes this instance even if that fails.</summary>
    /// <exception cref="NodeFailedException">A front that is not optional cannot listen.</exception>
    public async Task StartAsync()
    {
        _ = Store.Credentials?.WatchAsync(_log.For(nameof(NodeCredentials)), _disposed.Task);
        _ = Store.EtcdCredentials?.WatchAsync(_log.For(nameof(NodeCredentials)), _disposed.Task);
        _running.Push(Spaces = new KeySpaces(Store, _log));
        if (_meter is not null) _export = new MetricsExport(Store, _meter, Spaces);
        var (grpc, actors, etcd, http) = (_settings.Grpc, _settings.ActorApi, _settings.Etcd, _settings.Http);
        if (grpc.Enabled) await StartGrpcAsync(grpc);
        if (actors.Enabled) await StartAsync("the actor API", actors.IsOptional, StartActorApiAsync);
        if (etcd.Enabled) await StartAsync("etcd's API", etcd.IsOptional, () => StartEtcdAsync(etcd));
        if (http.Enabled) await StartAsync("the HTTP port", http.IsOptional, () => StartHttpAsync(http));
    }

    /// <summary>Sends etcd's clients to other nodes, and finishes their calls while the replicas still serve.</summary>
    public async Task DrainAsync()
    {
        Store.IsDraining = true;
        await Task.WhenAll(CloseBalancedAsync(), Spaces.DrainAsync());
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await CloseBalancedAsync();
        while (_running.TryPop(out var front)) await front.DisposeAsync();
        _disposed.TrySetResult();
        _export?.Dispose();
        _meter?.Dispose();
    }

    private async Task CloseBalancedAsync()
    {
        await Task.WhenAll(_balanced.Select(port => port.DisposeAsync().AsTask()));
        _balanced.Clear();
    }

    private async Task StartAsync(string front, bool isOptional, Func<Task> start)
    {
        try
        {
            await start();
        }
        catch (NodeFailedException e) when (isOptional)
        {
            _log.For(nameof(RecoverKvServer))(
                new LoggedEvent(LogEvents.EndpointUnavailable, $"this node runs without {front}: {e.Message}"));
        }
    }

    private async Task StartGrpcAsync(GrpcSettings grpc)
    {
        _running.Push(await NodeEndpoint.StartAsync(Store, _log.For("gRPC")));
        GrpcUrl = Url(grpc.Tls, grpc.Host, grpc.Port);
    }

    private async Task StartActorApiAsync()
    {
        var endpoint = ActorApi = await ActorEndpoint.StartAsync(Store, _log.For("actor API"));
        _running.Push(endpoint);
        ActorPath = endpoint.StorePath;
    }

    private async Task StartEtcdAsync(EtcdSettings etcd)
    {
        _balanced.Add(new SpacePorts(Spaces.Host, Spaces.Calls, _log));
        // No other node serves while a cluster forms, or if it has only this one, so their clients had better wait.
        var hasOthers = _settings.Members.Count > 1 || _settings.Pool.IsJoining;
        var opensLate = IsProgram && hasOthers && File.Exists(Path.Combine(_settings.Data, Identity.FileName));
        var endpoint = await EtcdEndpoint.StartAsync(Store, _log.For("etcd API"), _export, Spaces, opensLate);
        _balanced.Add(endpoint);
        EtcdUrl = Url(etcd.Tls, etcd.Host, etcd.Port);
        if (etcd.MetricsListen is []) return;
        await StartAsync(
            MetricsPort.Name, etcd.IsOptional,
            async () => _running.Push(await MetricsPort.StartAsync(Store, _log.For("etcd API"), endpoint)));
    }

    private async Task StartHttpAsync(HttpSettings http)
    {
        _running.Push(await HttpEndpoint.StartAsync(Store, _log.For("HTTP"), _export, Spaces));
        HttpUrl = Url(http.Tls, http.Host, http.Port);
    }

    // A front that listens on all interfaces is reached at the node's own host.
    private string Url(bool tls, string host, int port) =>
        $"{(tls ? "https" : "http")}://{(host is "0.0.0.0" or "[::]" ? _settings.Self.Host : host)}:{port}";
}
