using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Monitoring;
using RecoverKV.Actors.Network;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>A node's port for etcd's clients: gRPC, the JSON gateway, the health checks and the metrics. It outlives
/// restarts of the node within the process.</summary>
internal sealed class EtcdEndpoint : IAsyncDisposable
{
    private const int MaxConnections = 4096;

    // etcd's Go client puts all its calls and watches on one connection.
    private const int MaxStreamsPerConnection = 16 * 1024;

    private readonly GrpcRoutes _grpc;
    private readonly Routes _routes;
    private readonly Backend _backend;
    private readonly WebServer _server;

    private EtcdEndpoint(NodeStore node, Action<LoggedEvent> log, MetricsExport? metrics)
    {
        var settings = node.Settings.Etcd;
        _backend = new Backend(node);
        const string name = "the etcd port";
        var wrongPort = WrongPort.MessageForHttp(name, node.Settings);
        (_grpc, _routes) = (new GrpcRoutes(wrongPort), new Routes(wrongPort));
        _server = new WebServer(
            new WebPort(name, settings.Host, settings.Port, "port for etcd's API with recoverkv.etcd.port", log)
            {
                NativeAddress = node.Settings.Self.Endpoint,
                Protocols = HttpProtocols.Http1AndHttp2,
                MaxConnections = Math.Min(MaxConnections, _backend.Settings.Memory.Connections),
                Credentials = settings.Tls ? node.Credentials : null,
                Configure = Configure,
                OnConnection = ServeAsync,
            });
        var maintenance = new MaintenanceService(_backend);
        var admission = new Admission(_backend, _server.Stopping);
        Methods = new EtcdMethods(_backend, new RangeReader(_backend), maintenance, admission).All;
        foreach (var method in Methods) _grpc.Add(method.Name, call => method.RunAsync(call, _backend));
        var routes = new HttpRoutes(_backend, maintenance);
        routes.AddTo(_routes, Methods);
        new GrpcHealth(routes.IsServingAsync, _server.Stopping).AddTo(_grpc);
        if (metrics is not null) _routes.Get("/metrics", metrics.ScrapeAsEtcdAsync);
    }

    /// <summary>Starts to listen. Requests wait or fail until the node has started.</summary>
    /// <exception cref="NodeFailedException">It cannot listen on its address.</exception>
    public static async Task<EtcdEndpoint> StartAsync(
        NodeStore node, Action<LoggedEvent> log, MetricsExport? metrics = null)
    {
        var endpoint = new EtcdEndpoint(node, log, metrics);
        await endpoint._server.StartAsync(endpoint.ServeAsync, endpoint);
        return endpoint;
    }

    /// <summary>The memory that its calls hold.</summary>
    public CallBudget Budget => _backend.Budget;

    /// <summary>The methods that it serves.</summary>
    public IReadOnlyList<EtcdMethod> Methods { get; }

    /// <summary>Ends the streams, and gives other calls a moment to finish.</summary>
    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private void Configure(KestrelServerOptions kestrel)
    {
        kestrel.AllowAlternateSchemes = true;
        kestrel.RequestHeaderEncodingSelector = AnyAuthority.For;
        kestrel.Limits.Http2.MaxStreamsPerConnection = MaxStreamsPerConnection;
        Budget.SetWindows(kestrel.Limits.Http2);
        // A client that does not read its watch events only holds its own bounded buffers.
        kestrel.Limits.MinResponseDataRate = null;
        // As in etcd, idle connections stay open. TCP's keep-alive finds those whose client has gone.
        // Kestrel's infinite timeout overflows in HTTP/2, and expires at once.
        kestrel.Limits.KeepAliveTimeout = TimeSpan.FromDays(365);
    }

    private Task ServeAsync(HttpContext http) => GrpcRoutes.IsGrpc(http.Request)
        ? _grpc.ServeAsync(new GrpcCall(http, Budget, _backend.MaxMessageBytes, EtcdErrors.NoMemory))
        : _routes.ServeAsync(http);

    // An etcd member exits when it is removed, and only closed connections make its clients use the other endpoints.
    private async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var removed = _backend.Removed;
        if (removed.IsCancellationRequested) return;
        var lifetime = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
        await using var closing = removed.Register(lifetime.RequestClose);
        await _backend.Metrics.WhileConnectedAsync(Front.Etcd, () => HalfClose.RunAsync(connection, next));
    }
}
