using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RecoverKV.Actors.Configuration;
using RecoverKV.Actors;
using RecoverKV.Actors.Logs;
using RecoverKV.Actors.Network;
using RecoverKV.Client.Network;
using RecoverKV.Server.Grpc;
using RecoverKV.Server.Http.WebConsole;
using RecoverKV.Server.Monitoring;
using RecoverKV.Server.Store;

namespace RecoverKV.Server.Http;

/// <summary>A node's HTTP port: probes, status, metrics and the console. It outlives restarts of the node within the
/// process.</summary>
internal sealed class HttpEndpoint : IAsyncDisposable
{
    private const int MaxConnections = 1024;

    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly NodeStore _node;
    private readonly NodeCredentials? _credentials;
    private readonly GatewayLink _gateway;
    private readonly WebApplication _server;
    private readonly ConsoleRoutes? _console;

    private HttpEndpoint(NodeStore node, IReadOnlyList<IPAddress> addresses, Action<LoggedEvent> log)
    {
        var settings = node.Settings;
        _node = node;
        _credentials = settings.Http.Tls ? new NodeCredentials(settings.Tls, settings.Self.Node.Name) : null;
        // The node itself reports what happens to the certificate files.
        _ = _credentials?.WatchAsync(static _ => { }, () => _stopping.IsCancellationRequested);
        _gateway = new GatewayLink(node);
        _server = Build(addresses, new RateLimitedLog(log));
        _server.Use(AdmitAsync);
        _server.UseRouting();
        new Probes(node, _gateway).Map(_server);
        if (settings.Http.Console != ConsoleAccess.Off) _console = new ConsoleRoutes(_server, node, _stopping.Token);
    }

    /// <summary>The patterns of all routes.</summary>
    internal IEnumerable<string?> Routes => ((IEndpointRouteBuilder)_server).DataSources
        .SelectMany(source => source.Endpoints).Select(endpoint => (endpoint as RouteEndpoint)?.RoutePattern.RawText);

    /// <summary>Starts to listen, which it does while the node itself is still starting.</summary>
    /// <exception cref="NodeFailedException">It cannot listen on its address.</exception>
    public static async Task<HttpEndpoint> StartAsync(
        NodeStore node, Action<LoggedEvent> log, MetricsExport? metrics = null)
    {
        var settings = node.Settings.Http;
        HttpEndpoint? endpoint = null;
        try
        {
            endpoint = new HttpEndpoint(node, await ListenAddresses.OfAsync(settings.Host, NameResolver.System), log);
            metrics?.Map(endpoint._server);
            await endpoint._server.StartAsync();
            return endpoint;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            if (endpoint is not null) await endpoint.DisposeAsync();
            throw ListenFailure.Of(
                e, "the HTTP port", settings.Host, settings.Port, "HTTP port with recoverkv.http.port");
        }
    }

    /// <summary>Ends the streams, and gives other requests a moment to finish.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        using (var timeout = new CancellationTokenSource(ShutdownTimeout)) await _server.StopAsync(timeout.Token);
        await _server.DisposeAsync();
        if (_console is not null) await _console.DisposeAsync();
        _gateway.Dispose();
    }

    private WebApplication Build(IReadOnlyList<IPAddress> addresses, RateLimitedLog log)
    {
        var silent = new SilentConnections();
        // An empty builder reads no files or variables of ASP.NET, and logs nothing.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxConcurrentConnections = MaxConnections;
            foreach (var address in addresses)
                kestrel.Listen(address, _node.Settings.Http.Port, listen => Listen(listen, silent, log));
        });
        builder.Services.AddSingleton<IConnectionListenerFactory>(new BoundedListeners(silent));
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.AddRoutingCore();
        return builder.Build();
    }

    private void Listen(ListenOptions listen, SilentConnections silent, RateLimitedLog log)
    {
        listen.Protocols = HttpProtocols.Http1;
        listen.Use(next => connection => silent.RunAsync(connection, () => next(connection)));
        if (_credentials is not null)
            listen.UseHttps(ServerTls.Of(_credentials, log, needsCertificate: false, SslApplicationProtocol.Http11));
    }

    // The handshake has verified any certificate that was presented. It requires none, because a kubelet has none.
    private Task AdmitAsync(HttpContext http, RequestDelegate next)
    {
        http.Response.Headers.XContentTypeOptions = "nosniff";
        if (_credentials is not { ClientsNeedCertificates: true } || http.Connection.ClientCertificate is not null)
        {
            SilentConnections.Called(http);
            return next(http);
        }

        // Callers without a certificate cannot hold on to the port's connections.
        http.Response.Headers.Connection = "close";
        return Probes.IsProbe(http.Request.Path) ? next(http) : http.WriteTextAsync(
            StatusCodes.Status403Forbidden,
            "this node requires a client certificate (recoverkv.tls.client-certificates)");
    }
}
