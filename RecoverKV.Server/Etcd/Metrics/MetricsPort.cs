using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Etcd.Metrics;

/// <summary>etcd's <c>--listen-metrics-urls</c>: the metrics and health checks of etcd's port, for callers that must
/// not reach the keys.</summary>
internal static class MetricsPort
{
    public const string Name = "etcd's metrics port";

    private const int MaxConnections = 256;

    private static readonly string[] Paths = ["/metrics", "/health", "/livez", "/livez/*", "/readyz", "/readyz/*"];

    /// <exception cref="Actors.NodeFailedException">It cannot listen.</exception>
    public static async Task<IAsyncDisposable> StartAsync(
        NodeStore node, Action<LoggedEvent> log, EtcdEndpoint etcd)
    {
        var wrongPort = WrongPort.MessageForHttp(Name, node.Settings);
        var routes = new Routes(wrongPort);
        foreach (var path in Paths) routes.Get(path, ServeAsync);
        var server = new WebServer(EtcdApi.PortOf(node, log) with
        {
            Name = Name,
            Addresses = node.Settings.Etcd.MetricsListen,
            Remedy = "port with recoverkv.etcd.metrics-listen",
            WrongPortMessage = wrongPort,
            Protocols = HttpProtocols.Http1,
            MaxConnections = MaxConnections,
            Configure = static _ => { },
        });
        await server.StartAsync(routes.ServeAsync, server);
        return server;

        Task ServeAsync(HttpContext http)
        {
            // The caller may have no certificate, so its host name must not select a tenant's key space.
            http.Request.Host = new HostString("localhost");
            return etcd.Route(http);
        }
    }
}
