using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using RecoverKV.Actors;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Spaces;
using RecoverKV.Server.Store;
using RecoverKV.Server.Web;

namespace RecoverKV.Server.Http;

/// <summary>A node's HTTP port: probes, status, metrics and the console. It outlives restarts of the node within the
/// process.</summary>
internal sealed class HttpEndpoint : IAsyncDisposable
{
    private const int MaxConnections = 1024;

    private readonly bool _needsCertificate;
    private readonly WebServer _server;
    private readonly ConsoleRoutes? _console;

    private HttpEndpoint(NodeStore node, Action<LoggedEvent> log, MetricsExport? metrics)
    {
        var settings = node.Settings.Http;
        _needsCertificate = settings.Tls && node.Settings.Tls.ClientsNeedCertificates;
        const string name = "the HTTP port";
        var wrongPort = WrongPort.MessageForHttp(name, node.Settings);
        Routes = new Routes(wrongPort);
        _server = new WebServer(
            new WebPort(name, settings.Host, settings.Port, "HTTP port with recoverkv.http.port", log)
            {
                NativeAddress = node.Settings.Self.Endpoint,
                WrongPortMessage = wrongPort,
                Protocols = HttpProtocols.Http1,
                MaxConnections = MaxConnections,
                Memory = node.Budget.Connections,
                // Probes must get through, whatever the other ports hold.
                Spared = 128,
                Credentials = settings.Tls ? node.Credentials : null,
                ChecksCertificates = true,
                Failed = node.Fail,
            });
        new Probes(node).AddTo(Routes);
        if (metrics is not null) Routes.Get("/metrics", metrics.ScrapeAsync);
        if (settings.Console != ConsoleAccess.Off) _console = new ConsoleRoutes(Routes, node, _server.Stopping);
    }

    /// <summary>What it serves.</summary>
    public Routes Routes { get; }

    /// <summary>Starts to listen, which it does while the node itself is still starting.</summary>
    /// <exception cref="NodeFailedException">It cannot listen on its address.</exception>
    public static async Task<HttpEndpoint> StartAsync(
        NodeStore node, Action<LoggedEvent> log, MetricsExport? metrics = null, KeySpaces? spaces = null)
    {
        var endpoint = new HttpEndpoint(node, log, metrics);
        var routes = endpoint.Routes;
        if (spaces is not null && endpoint._console is not null)
            routes.Add($"{SpaceConsoles.Prefix}*", new SpaceConsoles(node.Settings, routes, spaces).ServeAsync);
        await endpoint._server.StartAsync(endpoint.ServeAsync, endpoint);
        return endpoint;
    }

    /// <summary>Ends the streams, and gives other requests a moment to finish.</summary>
    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        if (_console is not null) await _console.DisposeAsync();
    }

    // The handshake has verified any certificate that was presented. It requires none, because a kubelet has none.
    private Task ServeAsync(HttpContext http)
    {
        http.Response.Headers.XContentTypeOptions = "nosniff";
        if (!_needsCertificate || http.Connection.ClientCertificate is not null) return Routes.ServeAsync(http);

        // Callers without a certificate cannot hold on to the port's connections.
        http.Response.Headers.Connection = "close";
        return Probes.IsProbe(http.Request.Path) ? Routes.ServeAsync(http) : http.WriteTextAsync(
            StatusCodes.Status403Forbidden,
            "this node requires a client certificate (recoverkv.tls.client-certificates)");
    }
}
