using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Server.Etcd.Metrics;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd;

/// <summary>etcd's gRPC methods and HTTP routes for one key space, on whichever port their calls arrive.</summary>
internal sealed class EtcdApi
{
    private const string PortName = "the etcd port";
    private const int MaxConnections = 4096;

    // etcd's Go client puts all its calls and watches on one connection.
    private const int MaxStreamsPerConnection = 16 * 1024;

    private readonly GrpcRoutes _grpc;
    private readonly Routes _routes;
    private readonly Backend _backend;
    private readonly EtcdMetrics _metrics;

    public EtcdApi(NodeStore node, MetricsExport? metrics, CancellationToken stopping)
    {
        _backend = new Backend(node) { Stopping = stopping };
        var wrongPort = WrongPort.MessageForHttp(PortName, node.Settings);
        (_grpc, _routes) = (new GrpcRoutes(wrongPort), new Routes(wrongPort));
        var maintenance = new MaintenanceService(_backend);
        var admission = new Admission(_backend, stopping);
        Methods = new EtcdMethods(_backend, new RangeReader(), maintenance, admission).All;
        foreach (var method in Methods) _grpc.Add(method.Name, call => method.RunAsync(call, _backend));
        var routes = new HttpRoutes(_backend, maintenance);
        IsServingAsync = () => routes.IsServingAsync(CancellationToken.None);
        routes.AddTo(_routes, Methods);
        new GrpcHealth(routes.IsServingAsync, stopping).AddTo(_grpc);
        _metrics = new EtcdMetrics(node, Methods);
        if (metrics is null) return;
        _routes.Get("/metrics", async http =>
        {
            await metrics.ScrapeAsEtcdAsync(http);
            await http.Response.WriteAsync(await _metrics.CollectAsync(), http.RequestAborted);
        });
    }

    public IReadOnlyList<EtcdMethod> Methods { get; }

    /// <summary>Whether a linearizable read succeeds.</summary>
    public Func<Task<bool>> IsServingAsync { get; }

    /// <summary>The port that the node's settings describe.</summary>
    public static WebPort PortOf(NodeStore node, Action<LoggedEvent> log) => new(
        PortName, node.Settings.Etcd.Host, node.Settings.Etcd.Port,
        "port for etcd's API with recoverkv.etcd.port or recoverkv.etcd.listen", log)
    {
        NativeAddress = node.Settings.Self.Endpoint,
        Protocols = HttpProtocols.Http1AndHttp2,
        MaxConnections = Math.Min(MaxConnections, node.Settings.Memory.MaxConnections),
        Memory = node.Budget.Connections,
        Addresses = node.Settings.Etcd.Listen,
        Credentials = node.EtcdCredentials ?? node.Credentials,
        HasCertificateUsers = node.Settings.Etcd.HasCertificateUsers,
        Configure = kestrel => Configure(kestrel, node.Budget),
        Failed = node.Fail,
    };

    public static void Configure(KestrelServerOptions kestrel, CallBudget budget)
    {
        kestrel.AllowAlternateSchemes = true;
        kestrel.RequestHeaderEncodingSelector = AnyAuthority.For;
        kestrel.Limits.Http2.MaxStreamsPerConnection = MaxStreamsPerConnection;
        budget.SetWindows(kestrel.Limits.Http2);
        // A client that does not read its watch events only holds its own bounded buffers.
        kestrel.Limits.MinResponseDataRate = null;
        // As in etcd, idle connections stay open. TCP's keep-alive finds those whose client has gone.
        // Kestrel's infinite timeout overflows in HTTP/2, and expires at once.
        kestrel.Limits.KeepAliveTimeout = TimeSpan.FromDays(365);
    }

    public Task ServeAsync(HttpContext http) => GrpcRoutes.IsGrpc(http.Request)
        ? _grpc.ServeAsync(new GrpcCall(http, _backend.Budget, _backend.MaxMessageBytes, EtcdErrors.NoMemory)
        {
            Traffic = _metrics.Traffic,
        })
        : _routes.ServeAsync(http);
}
