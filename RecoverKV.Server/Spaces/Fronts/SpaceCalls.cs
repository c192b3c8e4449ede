using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client;
using RecoverKV.Server.Etcd;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Server.Spaces.Hosting;
using RecoverKV.Server.Spaces.Links;
using RecoverKV.Server.Spaces.Planning;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Spaces.Fronts;

/// <summary>The API that an HTTP call is for. The names are part of the wire format.</summary>
internal enum SpaceApi
{
    Etcd,
    Console,
}

/// <summary>Serves the HTTP calls of a key space from this node's replica, or forwards each to a node that has one. A
/// client's connection therefore outlasts a move. Thread-safe.</summary>
internal sealed class SpaceCalls(SpaceHost host, FrontErrors errors) : IAsyncDisposable
{
    // In milliseconds. A member stays for longer than this after it is known to be leaving.
    private const long TargetAge = 500;
    private const long SearchTime = 5000;

    // A forwarded call, with a buffer for each direction.
    private const int ForwardedBytes = 48 * 1024;

    private readonly ConditionalWeakTable<NodeStore, Apis> _apis = [];
    private readonly ConcurrentDictionary<Guid, Route> _routes = [];
    private readonly Lazy<TunnelClient> _client = new(() => new TunnelClient(host));
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _draining = new();
    private TunnelServer? _server;

    private sealed class Route(string self)
    {
        public AnsweredWrites Writes { get; } = new(self);
        public string? Lagging { get; set; }
        public Task<string?> Target { get; set; } = Task.FromResult<string?>(null);
        public long FoundAt { get; set; }
        public int Calls { get; set; }
    }

    private sealed class Apis(NodeStore store, CancellationToken stopping)
    {
        public Lazy<EtcdApi> Etcd { get; } = new(() => new EtcdApi(store, null, stopping));

        public Lazy<Routes> Console { get; } = new(() =>
        {
            var routes = new Routes("this node's console is off, or has no such page");
            if (store.Settings.Http is not { Enabled: true, Console: not Actors.Configuration.ConsoleAccess.Off })
                return routes;
            var console = new ConsoleRoutes(routes, store, stopping);
            stopping.Register(() => _ = console.DisposeAsync().AsTask());
            return routes;
        });
    }

    /// <summary>Serves a call for the space with this name. It never falls back to the default space.</summary>
    public async Task ServeAsync(string name, SpaceApi api, HttpContext http)
    {
        await host.Loaded.WaitAsync(http.RequestAborted);
        if (!TryClaim(name, http.Features))
        {
            http.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose();
            await RefuseAsync(http, ConnectionShares.Refusal(name));
            return;
        }

        var waiting = WaitingCall.Keep(http);
        var end = Environment.TickCount64 + SearchTime;
        // The first retry goes to another node, so it need not wait.
        for (var retries = 0; ; await Task.Delay(retries++ == 0 ? 0 : 50, http.RequestAborted))
        {
            if (host.Resolve(name) is not { } space)
            {
                // Not NotFound: a new node has yet to get the catalogue, and clients should try another endpoint.
                await RefuseAsync(http, SpaceName.Check(name) ?? $"{SpaceName.Unknown} {name}");
                return;
            }

            if (await TryServeAsync(space, api, http))
            {
                if (waiting is null || host.Default.IsDraining || !WaitingCall.TryReset(http, waiting)) return;
                end = Environment.TickCount64 + SearchTime;
            }

            if (Environment.TickCount64 < end) continue;
            await RefuseAsync(http, $"no node serves the key space {name}");
            return;
        }
    }

    /// <summary>Serves an etcd call from this node's replica of the default space, whose calls it may have forwarded
    /// as a spare.</summary>
    public async Task ServeDefaultAsync(HttpContext http, EtcdApi api)
    {
        var isReady = http.Request.Path == "/metrics" || !_routes.TryGetValue(Guid.Empty, out var route)
            || await TryUseAsync(route, host.Self, SpaceApi.Etcd, http, api.IsServingAsync);
        await (isReady ? api.ServeAsync(http) : RefuseAsync(http, $"{host.Self} has not caught up yet"));
    }

    /// <summary>Counts a client's connection for a space; false if the space has used up its share.</summary>
    public bool TryClaim(string name, IFeatureCollection connection, bool isOwnPort = false) =>
        name == SpaceName.Default || connection.GetRequiredFeature<PortConnections.Place>().TryClaim(
            name, host.Settings.Memory.ForQuota(host.Resolve(name)?.Quota ?? 0).MaxConnections, isOwnPort);

    /// <summary>Takes the connection of a node that forwards calls.</summary>
    public void Accept(PeerConnection connection)
    {
        lock (_gate)
            (_server ??= new TunnelServer(host.Default.Budget, ServeForwardedAsync, errors)).Accept(connection);
    }

    /// <summary>Waits until the other nodes forward their calls elsewhere, and ends the streams.</summary>
    public async Task DrainAsync()
    {
        // A node that has just chosen this one may have yet to connect.
        var chosenUntil = host.LocatedAt + TargetAge;
        while (_server is null && Environment.TickCount64 < chosenUntil) await Task.Delay(20);
        if (_server is not null) await _server.QuietAsync(TimeSpan.FromMilliseconds(1.5 * TargetAge), isEmpty: false);
        await _draining.CancelAsync();
        foreach (var space in host.All) await space.EndStreamsAsync();
        if (_server is not null) await _server.QuietAsync(TimeSpan.Zero, isEmpty: true);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_client.IsValueCreated) _client.Value.Dispose();
        _draining.Dispose();
        if (_server is not null) await _server.DisposeAsync();
    }

    /// <summary>Ends a call as unavailable, so that its client tries another node.</summary>
    public static Task RefuseAsync(HttpContext http, string reason)
    {
        var (response, isGrpc) = (http.Response, GrpcRoutes.IsGrpc(http.Request));
        var (status, message) = ($"{(int)StatusCode.Unavailable}", Uri.EscapeDataString(reason));
        if (!response.HasStarted)
        {
            response.Clear();
            if (!isGrpc) return ConsoleJson.WriteErrorAsync(http, StatusCodes.Status503ServiceUnavailable, reason);
            (response.ContentType, response.Headers.GrpcStatus, response.Headers.GrpcMessage) =
                ("application/grpc", status, message);
        }
        else if (isGrpc && response.SupportsTrailers())
        {
            response.AppendTrailer("grpc-status", status);
            response.AppendTrailer("grpc-message", message);
        }
        else
        {
            http.Abort();
        }

        return Task.CompletedTask;
    }

    private static bool IsStream(string path) => path.EndsWith("/watch", StringComparison.OrdinalIgnoreCase)
        || path.EndsWith("keepalive", StringComparison.OrdinalIgnoreCase)
        || path.EndsWith("/observe", StringComparison.OrdinalIgnoreCase);

    private Task ServeForwardedAsync(Guid space, SpaceApi api, HttpContext http) =>
        host.Find(space) is { } replica ? ServeAsync(replica, api, http)
        : RefuseAsync(http, $"{host.Self} no longer has this key space");

    private Apis ApisOf(HostedSpace replica) =>
        _apis.GetOrAdd(replica.Store, static (key, token) => new Apis(key, token), replica.Stopping);

    private Task ServeAsync(HostedSpace replica, SpaceApi api, HttpContext http) => api == SpaceApi.Etcd
        ? ApisOf(replica).Etcd.Value.ServeAsync(http)
        : ApisOf(replica).Console.Value.ServeAsync(http);

    private async Task<bool> TryServeAsync(SpaceRecord space, SpaceApi api, HttpContext http)
    {
        var route = _routes.GetValueOrDefault(space.Id) ?? AddRoute(space.Id);
        var local = host.Find(space.Id) is { IsMember: true, Store.IsRunning: true } member ? member : null;
        if ((local is null || local.Store.IsArriving || !space.Nodes.Contains(host.Self))
            && await TargetOf(space, route) is { } target && target != host.Self)
        {
            if (!await TryUseAsync(
                route, target, api, http, () => _client.Value.IsServingAsync(host.Catalogue.Find(target)!, space.Id)))
                return false;
            return await TryForwardAsync(space, route, target, api, http);
        }

        if (local is null
            || !await TryUseAsync(route, host.Self, api, http, () => ApisOf(local).Etcd.Value.IsServingAsync()))
            return false;
        await ServeAsync(local, api, http);
        return true;
    }

    // False if the call is a read that could miss a write which this node has answered.
    private static async ValueTask<bool> TryUseAsync(
        Route route, string node, SpaceApi api, HttpContext http, Func<Task<bool>> read)
    {
        // Any etcd call starts the check, because it needs a quorum, which may be gone at the first read.
        if (api == SpaceApi.Etcd && route.Writes.AreAtAsync(node, read) is var check
            && AnsweredWrites.AreNeededBy(http.Request) && !await check.WaitAsync(http.RequestAborted))
        {
            (route.Lagging, route.FoundAt) = (node, 0);
            return false;
        }

        http.Response.OnStarting(() =>
        {
            route.Writes.Responding(node);
            return Task.CompletedTask;
        });
        return true;
    }

    private Route AddRoute(Guid space)
    {
        var all = host.Catalogue.Current.ById;
        foreach (var id in _routes.Keys.Where(id => all.GetValueOrDefault(id)?.Phase == SpacePhase.Deleted))
            _routes.TryRemove(id, out _);
        return _routes.GetOrAdd(space, new Route(host.Self));
    }

    // False if nothing was sent.
    private async Task<bool> TryForwardAsync(
        SpaceRecord space, Route route, string target, SpaceApi api, HttpContext http)
    {
        var stop = IsStream(http.Request.Path.Value!) || WaitingCall.Is(http) ? _draining.Token : default;
        bool isFull;
        lock (_gate) isFull = ++route.Calls > host.Settings.Memory.ForQuota(space.Quota).MaxCalls;
        var memory = host.Default.Budget.Connections!;
        memory.Add(ForwardedBytes);
        try
        {
            if (isFull) await RefuseAsync(http, $"the key space {space.Name} has too many calls for its quota");
            else if (memory.Free < 0 && !RpcCall.IsUrgent(http))
                await RefuseAsync(http, $"{host.Self} has no memory for another call");
            else await _client.Value.ForwardAsync(host.Catalogue.Find(target)!, space.Id, api, http, stop);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            if (http.RequestAborted.IsCancellationRequested) return true;
            route.FoundAt = 0;
            if (e is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }) return false;
            await RefuseAsync(http, stop.IsCancellationRequested
                ? NodeStore.ShuttingDown
                : $"the connection to {target} failed: {e.GetBaseException().Message}");
        }
        finally
        {
            lock (_gate) route.Calls--;
            memory.Return(ForwardedBytes);
        }

        return true;
    }

    private Task<string?> TargetOf(SpaceRecord space, Route route)
    {
        lock (_gate)
        {
            var (last, now) = (route.Target, Environment.TickCount64);
            if (!last.IsCompleted || now - route.FoundAt < TargetAge) return last;
            // After a failure or a pause, the node may have been restarted without its data.
            var isContinuous = now - route.FoundAt < 2 * TargetAge;
            route.FoundAt = now;
            return route.Target = Task.Run(async () => await LocateAsync(space, route, await last, isContinuous));
        }
    }

    // It stays with one node if it can, because a change makes reads wait.
    private async Task<string?> LocateAsync(SpaceRecord space, Route route, string? last, bool isContinuous)
    {
        (var lagging, route.Lagging) = (route.Lagging, null);
        var stays = last is not null && last != lagging && await AskAsync(last) is (_, Service.Full);
        if (last is not null && !(stays && isContinuous)) route.Writes.Doubt(last);
        if (stays) return last;
        string? fallback = null;
        await foreach (var asked in Task.WhenEach(space.Nodes.Shuffle().Concat(space.Leaving).Select(AskAsync)))
        {
            var (node, service) = await asked;
            if (service == Service.Full && node != lagging) return node;
            if (service != Service.None) fallback ??= node;
        }

        return fallback;

        async Task<(string, Service)> AskAsync(string node) => (node, (await host.CallAsync(
            host.Catalogue.Find(node)!, new NodeCall.Locate(space.Id), TimeSpan.FromSeconds(1), default)).Service);
    }
}
